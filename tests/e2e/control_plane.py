"""A real Kubernetes API server and controller manager, on the loopback of a network namespace."""

import json
import secrets
import subprocess

import cluster as c
from helm_release import output

ADDRESS = {"KUBERNETES_SERVICE_HOST": "127.0.0.1", "KUBERNETES_SERVICE_PORT": "6443"}
SERVERS = (
    """etcd --data-dir etcd --unsafe-no-fsync --listen-peer-urls http://127.0.0.1:2380
    --listen-client-urls http://127.0.0.1:2379 --advertise-client-urls http://127.0.0.1:2379""",
    """kube-apiserver --etcd-servers http://127.0.0.1:2379 --bind-address 127.0.0.1
    --advertise-address 127.0.0.1 --endpoint-reconciler-type none --service-cluster-ip-range 10.96.0.0/24
    --tls-cert-file ca.crt --tls-private-key-file key --token-auth-file tokens --authorization-mode RBAC
    --service-account-key-file key --service-account-signing-key-file key --service-account-issuer test""",
    """kube-controller-manager --kubeconfig config --secure-port 0 --leader-elect=false
    --controllers statefulset,disruption,serviceaccount,deployment,replicaset,job""",
)


class ControlPlane:
    """Its processes end with the namespace."""

    def __init__(self, world):
        output("etcd", "--version")
        print("   " + output("kube-apiserver", "--version").strip())
        self.inside, self.folder = world.net.inside("client"), world.work / "kubernetes"
        self.folder.mkdir()
        request = (
            "req -x509 -nodes -keyout key -out ca.crt -subj /CN=test -addext subjectAltName=IP:127.0.0.1"
        )
        subprocess.run(["openssl", *request.split()], cwd=self.folder, check=True, capture_output=True)
        token = secrets.token_hex()
        (self.folder / "tokens").write_text(f"{token},admin,admin,system:masters\n")
        server = {"server": "https://127.0.0.1:6443", "certificate-authority": "ca.crt"}
        config = {
            "clusters": [{"name": "test", "cluster": server}],
            "users": [{"name": "admin", "user": {"token": token}}],
            "contexts": [
                {"name": "test", "context": {"cluster": "test", "user": "admin", "namespace": "prod"}}
            ],
            "current-context": "test",
        }
        (self.folder / "config").write_text(json.dumps(config))
        for command in SERVERS:
            subprocess.Popen([*self.inside, *command.split()], cwd=self.folder, stderr=subprocess.DEVNULL)
            if command.startswith("kube-apiserver"):
                c.wait_for(
                    "the API server",
                    lambda: self.call("kubectl get --raw /readyz").returncode == 0,
                    deadline=120,
                )
        self.run("kubectl create namespace prod")
        self.run("kubectl label namespace prod pod-security.kubernetes.io/enforce=restricted")

    def call(self, command, *more, document=None):
        environment = ["env", f"HOME={self.folder}", f"KUBECONFIG={self.folder}/config"]
        words = [*self.inside, *environment, *command.split(), *more]
        return subprocess.run(words, input=json.dumps(document), capture_output=True, text=True, check=False)

    def run(self, command, *more, document=None):
        done = self.call(command, *more, document=document)
        c.require(done.returncode == 0, f"{command}: {done.stderr}")
        return done.stdout

    def get(self, what):
        return json.loads(self.run(f"kubectl get -o json {what}"))
