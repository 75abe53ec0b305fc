package family

import "pentad.dev/pentad/unitization/fence"

// CheckStart returns the check start (STORE-64). problem says why the server may start open without its keeper, or is
// empty. Only an automatic failover turns that into two writers without a person's decision, so only then is it red.
func CheckStart(task fence.Task, problem, remedy string) fence.Check {
	if problem == "" {
		return Green(fence.CheckStart, "The server also starts closed without its keeper.")
	}

	light := Yellow
	if task.FailoverAfter > 0 {
		light = Red
	}
	return light(fence.CheckStart, remedy,
		"If somebody starts the server without its keeper, it may accept writes without a permit, because %s.", problem)
}
