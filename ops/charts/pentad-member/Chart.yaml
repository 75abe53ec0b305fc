apiVersion: v2
name: pentad-member
description: The agent and the relays that make a Kubernetes cluster a member of a Pentad estate
type: application
version: 0.6.0 # written by make generate
appVersion: 0.6.0 # written by make generate
kubeVersion: ">=1.30.0-0"
