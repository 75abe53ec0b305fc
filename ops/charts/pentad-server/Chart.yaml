apiVersion: v2
name: pentad-server
description: One server of a Pentad estate, for one cluster in each center
type: application
version: 0.6.0 # written by make generate
appVersion: 0.6.0 # written by make generate
kubeVersion: ">=1.30.0-0"
