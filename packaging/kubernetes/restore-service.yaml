# A pod that restores the volume of one stopped member of service.yaml. Replace MEMBER with the member's number.
apiVersion: v1
kind: Pod
metadata:
  name: shop-restore
spec:
  automountServiceAccountToken: false
  restartPolicy: Never
  terminationGracePeriodSeconds: 1
  securityContext:
    runAsNonRoot: true
    runAsUser: 10001
    runAsGroup: 10001
    fsGroup: 10001
    fsGroupChangePolicy: OnRootMismatch
    seccompProfile: { type: RuntimeDefault }
  containers:
    - name: restore
      image: pasc
      command: [sleep, "86400"]
      securityContext:
        allowPrivilegeEscalation: false
        capabilities: { drop: [ALL] }
      volumeMounts:
        - { name: data, mountPath: /data }
        - { name: tls, mountPath: /etc/pasc/tls, readOnly: true }
        - { name: program, mountPath: /etc/pasc/program, readOnly: true }
        - { name: tokens, mountPath: /etc/pasc/tokens, readOnly: true }
  volumes:
    - name: data
      persistentVolumeClaim: { claimName: data-shop-MEMBER }
    - name: program
      configMap: { name: shop-program }
    - name: tokens
      secret: { secretName: shop-tokens, defaultMode: 288 }
    - name: tls
      secret: { secretName: shop-tls, defaultMode: 288 }     # 0440
