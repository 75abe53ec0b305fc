// Package dataplanes runs real data planes behind real relays, and calls services through them while endpoints come and go, relays
// and servers die, and a resource is rejected.
//
//	make e2e-dataplanes
//
// It needs the executables of Pentad and Envoy, in PENTAD_BINARY and PENTAD_ENVOY, and gRPC for Java, Node and Python in PENTAD_GRPC.
// Where one of them is missing, the tests are skipped; with CI=true they fail.
package dataplanes
