apiVersion: v2
name: pentad-store
description: One member of a Pentad Store, which is a PostgreSQL server under a keeper
type: application
version: 0.6.0 # written by make generate
appVersion: 0.6.0 # written by make generate
kubeVersion: ">=1.30.0-0"
