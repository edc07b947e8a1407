# Three members that serve your own program at shop-client:8080. Needs Kubernetes 1.32 or later, the config map `shop-program`, and
# the secrets `shop-tls` and `shop-tokens`; see docs/operating/production.md#other-servers.
apiVersion: v1
kind: Service
metadata:
  name: shop
spec:
  clusterIP: None
  # Members must find each other before any of them can be ready.
  publishNotReadyAddresses: true
  selector: { app: shop }
  ports:
    - { name: nodes, port: 18080 }
    - { name: metrics, port: 9141 }
---
apiVersion: v1
kind: Service
metadata:
  name: shop-client
spec:
  selector: { app: shop }
  ports:
    - { name: clients, port: 8080 }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: shop
spec:
  maxUnavailable: 1
  selector:
    matchLabels: { app: shop }
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: shop
spec:
  serviceName: shop
  replicas: 3
  ordinals: { start: 1 }
  # The first member is not ready until others run.
  podManagementPolicy: Parallel
  # A rolling update would stop a pod even while another is down. `packaging/kubernetes/roll shop` replaces the pods instead.
  updateStrategy: { type: OnDelete }
  selector:
    matchLabels: { app: shop }
  template:
    metadata:
      labels: { app: shop }
    spec:
      automountServiceAccountToken: false
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: { app: shop }
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: { type: RuntimeDefault }
      containers:
        - name: shop
          image: pasc
          args:
            - serve
            - /etc/pasc/program/shop.pasc
            - --id=$(ID)
            - --members=shop-1.shop,shop-2.shop,shop-3.shop
            - --bind=0.0.0.0
            - --data=/data/shop
            - --tls=/etc/pasc/tls
            - --client-tls
            - --token-file=/etc/pasc/tokens/tokens
            - --metrics=0.0.0.0:9141
            - --log=json
          env:
            - name: ID
              valueFrom:
                fieldRef: { fieldPath: "metadata.labels['apps.kubernetes.io/pod-index']" }
          ports:
            - { name: clients, containerPort: 8080 }
            - { name: nodes, containerPort: 18080 }
            - { name: metrics, containerPort: 9141 }
          # The name service may give a pod's old address for half a minute. The member waits for the new one.
          startupProbe:
            httpGet: { path: /health, port: metrics }
            periodSeconds: 2
            failureThreshold: 60
          # Not /ready: restarting a member does not bring a quorum back.
          livenessProbe:
            httpGet: { path: /health, port: metrics }
            timeoutSeconds: 5
          readinessProbe:
            httpGet: { path: /ready, port: metrics }
            periodSeconds: 2
            timeoutSeconds: 2
          # Callers must have stopped coming before the port closes.
          lifecycle:
            preStop:
              sleep: { seconds: 5 }
          resources:
            requests: { cpu: "1", memory: 1Gi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: data, mountPath: /data }
            - { name: tls, mountPath: /etc/pasc/tls, readOnly: true }
            - { name: program, mountPath: /etc/pasc/program, readOnly: true }
            - { name: tokens, mountPath: /etc/pasc/tokens, readOnly: true }
      volumes:
        - name: program
          configMap: { name: shop-program }
        - name: tokens
          secret: { secretName: shop-tokens, defaultMode: 288 }
        - name: tls
          secret: { secretName: shop-tls, defaultMode: 288 }     # 0440
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: { storage: 10Gi }
