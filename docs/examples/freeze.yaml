# Nothing changes in production during the sale. Aborts, rollbacks and Disasters remain possible.
apiVersion: pentad.dev/v1alpha1
kind: ChangeFreeze
metadata:
  name: double-eleven
spec:
  environments: [production]
  timeZone: Asia/Shanghai
  start: "2037-11-10T12:00"
  end: "2037-11-12T08:00"
  reason: the Double Eleven sale
