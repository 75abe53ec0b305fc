// Package dataplanes runs real data planes behind real relays, and calls services through them while endpoints come and go, relays
// and servers die, and a resource is rejected.
//
//	make e2e-dataplanes
//	make e2e-mosn
//
// It needs the executables of Pentad and Envoy, in PENTAD_BINARY and PENTAD_ENVOY, and gRPC for Java, Node and Python in PENTAD_GRPC.
// Dubbo and SOFARPC are in PENTAD_RPC. The tests of MOSN have the build tag mosn, and need its executable in PENTAD_MOSN.
// Where one of them is missing, the tests are skipped; with CI=true they fail.
package dataplanes
