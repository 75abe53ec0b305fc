//go:build linux && e2e

package tutorials

// checkStoreInPods checks what the guide of the chart pentad-store says about failures. It needs the estate of make kind, with the
// primary of rz01 in hangzhou.
func checkStoreInPods(term *terminal) {
	const (
		kubectl = "kubectl --kubeconfig data/kind/hz-a-k8s -n databases "
		inPod   = kubectl + "exec orders-rz01-0 -c postgres -- "
		count   = kubectl + "get pod orders-rz01-0 -o 'jsonpath={.status.containerStatuses[0].restartCount}'"
		// restarts prints how often the kubelet has restarted the container during this test.
		restarts = "echo $(($(" + count + ") - $(cat before)))"
		ordered  = "order ... taken in rz01.hz-a ..."
	)
	term.t.Helper()

	// The fuse and the keeper hang. The permit lasts 10 s, and the kubelet waits for a minute.
	const fuse = `keeper=$(cat /data/keeper/keeper.pid); fuse=$(cut -d" " -f4 /proc/$keeper/stat); `
	term.do(count + " >before")
	term.do(inPod+`sh -c '`+fuse+`pg_isready; kill -STOP $fuse $keeper; sleep 11; pg_isready || true'`,
		"... accepting connections", "... no response")
	term.await(restarts, "1")
	term.do(orderOf7, ordered)

	// The fuse is killed, which ends the container.
	term.do(inPod + `sh -c '` + fuse + `kill -KILL $fuse' || true`)
	term.await(restarts, "2")
	term.do(orderOf7, ordered)

	// The primary loses its volume.
	term.do(kubectl + "delete pvc/data-orders-rz01-0 pod/orders-rz01-0")
	term.await(inPod+"ls /data", "keeper")
	term.do(inPod+"sh /etc/pentad-store/initialize || true", "initialize: the member in sh-a has a database...")
	term.do(inPod + "test ! -e /data/postgres/PG_VERSION")
	term.do("pentad store move orders-rz01 --to sh-a --mode Disaster | sed -n 's/^To begin it, run: //p' | sh -e")
	term.do(orderOf7, ordered)
	term.await(inPod+`psql -U postgres shop -Atc "SELECT count(*) > 100 FROM orders"`, "t")
}
