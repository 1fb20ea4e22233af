# docs/cluster/deploy.md makes the Secrets. They have no manifests, so applying this folder leaves them alone.
#
# The name of this Service resolves to all peers. That is how they find each other.
apiVersion: v1
kind: Service
metadata:
  name: raygo
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: raygo
  ports:
    - name: peers
      port: 4001
---
# Each peer keeps its identity, and the output and files of jobs, on a volume of its own.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: raygo
spec:
  replicas: 3
  serviceName: raygo
  podManagementPolicy: Parallel # no peer is the first; a rollout still takes one at a time
  minReadySeconds: 5 # a peer that is back gets its copies of logs before the next one goes
  selector:
    matchLabels:
      app.kubernetes.io/name: raygo
  template:
    metadata:
      labels:
        app.kubernetes.io/name: raygo
    spec:
      # A pod goes as soon as it has drained. This covers --drain-timeout, then the longest --stop-timeout of a
      # submitted program (an hour), and then the copies of its files.
      terminationGracePeriodSeconds: 4500
      topologySpreadConstraints: # so that the loss of one node leaves a majority, if there are three
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: DoNotSchedule
          nodeTaintsPolicy: Honor
          labelSelector:
            matchLabels:
              app.kubernetes.io/name: raygo
      automountServiceAccountToken: false # tasks run in this pod
      enableServiceLinks: false # the peer reads variables that begin with RAYGO_
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        fsGroup: 10001
        fsGroupChangePolicy: OnRootMismatch # or each mount opens the peer's keys to the group, and it refuses them
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: peer
          image: raygo:0.8.0 # built from deploy/Containerfile
          command: [raygo-peer]
          args: # the kernel ends a whole container that is out of memory, so --memory-high leaves a margin
            - --listen=:4001
            - --bootstrap=raygo:4001
            - --join-file=/etc/raygo/token
            - --http=127.0.0.1:7421
            - --drain-timeout=100s
            - --memory-high=0.9
            - --log-format=json
          ports:
            - name: peers
              containerPort: 4001
          resources: # the peer offers its limits
            limits:
              cpu: "2"
              memory: 4Gi
          securityContext:
            allowPrivilegeEscalation: false
            capabilities:
              drop: [ALL]
          # The HTTP port is on loopback, so the probes ask through the peer's socket.
          startupProbe:
            exec:
              command: [raygo, metrics]
            periodSeconds: 2
            timeoutSeconds: 10
            failureThreshold: 60
            terminationGracePeriodSeconds: 120
          readinessProbe: # a rollout stops at a peer that cannot join the others
            exec:
              command: [raygo, ready]
            periodSeconds: 10
            timeoutSeconds: 10
          livenessProbe:
            exec:
              command: [raygo, metrics]
            periodSeconds: 30
            timeoutSeconds: 20
            failureThreshold: 4
            terminationGracePeriodSeconds: 120 # a peer that hangs will not drain
          volumeMounts:
            - name: token
              mountPath: /etc/raygo
              readOnly: true
            - name: home
              mountPath: /var/lib/raygo
            - name: shm
              mountPath: /dev/shm
      volumes:
        - name: shm # for the libraries of tasks, which would get 64 MiB; what they use counts towards the limit
          emptyDir:
            medium: Memory
            sizeLimit: 1Gi # its files outlive a container, and must leave room for the next
        - name: token
          secret:
            secretName: raygo
            defaultMode: 288 # 0440
  volumeClaimTemplates:
    - metadata:
        name: home
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests:
            storage: 20Gi # also for spilled objects and the packages of tasks
---
# Evictions take one peer at a time, so a detached job keeps a majority of its three.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: raygo
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: raygo
