package stores

import "pentad.dev/pentad/process/planted"

// needsNoWitness takes a primary for failed as soon as its keeper is silent (STORE-62). Only Plant sets it.
var needsNoWitness planted.Fault
