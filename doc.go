// Package pentad is the root of the module; its tests guard the structure of the whole (see walls_test.go). The program
// is cmd/pentad, the packages are described in docs/contributing/packages.md.
package pentad
