// Package drill implements `pentad drill`: it starts an estate under live traffic, causes failures and moves in several steps, and
// writes a report with a verdict.
//
// The sources of data: load generators write every request to files (dev/sample/record), which follow reads. The supervisor reports
// every start and end of a process. Probes (dev/drill/probe) report when each relay sends which endpoints. Writers write intent all
// the time and record every result. The steps record their changes of registries, the processes that they killed, and their
// expectations. All of this becomes an oracle.History, which the pure package oracle judges and package report shows.
//
// A sale has neither probes nor writers. Its steps write a scene that clients and workloads follow, a watch records the versions of
// its TrafficShift, and an autoscaler follows the agents' metric. Its steps wait for conditions in the clients' records.
//
// A story with real databases is called a bank. Its clients run in the drill's own process, and record each transfer. Its steps read the
// members' data over SQL, and the measurements from the API.
//
// Invariants:
//
//   - Every wait has a limit. If a step does not see what it waits for, it reports this, and the drill continues.
//   - A process that ends unexpectedly is recorded as such, and started again before the next step.
//   - Processes that a step killed run again before the next step begins, unless that step is about their return.
//   - The verdict is made after the drill, and no process judges itself: clients record their requests before it is known whether
//     these will matter.
package drill
