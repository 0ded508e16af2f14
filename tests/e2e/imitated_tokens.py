"""Tokens that imitate the documented shapes of providers. No real provider issued them.

Each has the settings of its recipe in docs/TOKENS.md, the claims of an access token, and the changes that
turn it into a token that the recipe must refuse.
"""

import uuid

PROVIDERS = {
    "Amazon Cognito": (
        {"expected.audience": "4app", "required.claims": "scope=strandlog/use"},
        {"aud": None, "client_id": "4app", "token_use": "access", "scope": "a/b strandlog/use"},
        {"aud": "4app", "token_use": "id"},
    ),
    "Microsoft Entra ID": (
        {"sub.claim.name": "oid", "required.claims": "roles=Strandlog.Use,azp"},
        {
            "oid": str(uuid.UUID(int=1)),
            "azp": str(uuid.UUID(int=2)),
            "roles": ["Other", "Strandlog.Use"],
            "groups": [str(uuid.UUID(int=number)) for number in range(200)],
        },
        {"azp": None},
    ),
    "Okta": (
        {"required.claims": "scp=strandlog"},
        {"sub": "o'app@example.com", "cid": "0oa1", "scp": ["openid", "strandlog"]},
        {"scp": ["strandlog2"]},
    ),
    "Keycloak": (
        {"sub.claim.name": "preferred_username", "required.claims": "realm_access.roles=strandlog"},
        {"typ": "Bearer", "preferred_username": "app", "realm_access": {"roles": ["strandlog"]}},
        {"typ": "ID"},
    ),
    "Auth0": (
        {"required.claims": "scope=use:strandlog"},
        {"sub": "Ab3@clients", "gty": "client-credentials", "scope": "use:strandlog"},
        {"scope": "use:strandlog-staging"},
    ),
    "Kubernetes": (
        {},
        {"sub": "system:serviceaccount:prod:app", "kubernetes.io": {"namespace": "prod"}},
        {"aud": ["https://kubernetes.default.svc"]},
    ),
}
