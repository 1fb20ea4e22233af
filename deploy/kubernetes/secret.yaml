# Fill in what this prints: raygo cluster token --cluster-key FILE
apiVersion: v1
kind: Secret
metadata:
  name: raygo
type: Opaque
stringData:
  token: ""
