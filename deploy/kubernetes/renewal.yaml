# Memberships end unless the cluster's key renews them. This pod runs no tasks, and is the only one that gets the key.
apiVersion: batch/v1
kind: CronJob
metadata:
  name: raygo-renewal
spec:
  schedule: "@daily"
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      activeDeadlineSeconds: 3600
      template:
        spec:
          restartPolicy: Never
          automountServiceAccountToken: false
          enableServiceLinks: false
          securityContext:
            runAsNonRoot: true
            runAsUser: 10001
            fsGroup: 10001
            seccompProfile:
              type: RuntimeDefault
          containers:
            - name: renew
              image: raygo:0.8.0 # as in peers.yaml
              command: [raygo, cluster, renew, "--address=raygo:4001", --cluster-key=/etc/raygo/cluster.key]
              resources:
                limits:
                  cpu: 500m
                  memory: 512Mi
              securityContext:
                allowPrivilegeEscalation: false
                capabilities:
                  drop: [ALL]
              volumeMounts:
                - name: key
                  mountPath: /etc/raygo
                  readOnly: true
          volumes:
            - name: key
              secret:
                secretName: raygo-key
                defaultMode: 288 # 0440
