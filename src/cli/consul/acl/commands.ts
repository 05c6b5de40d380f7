import { type Group, leaf } from "../../tree.ts";

const aclPolicy: Group = {
  kind: "group",
  synopsis: "Manages policies",
  usage: "acl policy <subcommand> [options]",
  help: "A policy is a set of rules, which tokens and roles have by its name.",
  commands: {
    create: leaf("Creates a policy", async () => (await import("./policy.ts")).policyCreate),
    delete: leaf("Removes a policy", async () => (await import("./policy.ts")).policyDelete),
    list: leaf("Lists the policies", async () => (await import("./policy.ts")).policyList),
    read: leaf("Prints a policy", async () => (await import("./policy.ts")).policyRead),
    update: leaf("Changes a policy", async () => (await import("./policy.ts")).policyUpdate),
  },
};

const aclRole: Group = {
  kind: "group",
  synopsis: "Manages roles",
  usage: "acl role <subcommand> [options]",
  help: "A role is a set of policies and identities that tokens get together.",
  commands: {
    create: leaf("Creates a role", async () => (await import("./role.ts")).roleCreate),
    delete: leaf("Removes a role", async () => (await import("./role.ts")).roleDelete),
    list: leaf("Lists the roles", async () => (await import("./role.ts")).roleList),
    read: leaf("Prints a role", async () => (await import("./role.ts")).roleRead),
    update: leaf("Changes a role", async () => (await import("./role.ts")).roleUpdate),
  },
};

const aclToken: Group = {
  kind: "group",
  synopsis: "Manages tokens",
  usage: "acl token <subcommand> [options]",
  help: "A token says who asks. Its SecretID is what a request carries, its AccessorID what it is managed by.",
  commands: {
    clone: leaf("Copies a token", async () => (await import("./token.ts")).tokenClone),
    create: leaf("Creates a token", async () => (await import("./token.ts")).tokenCreate),
    delete: leaf("Removes a token", async () => (await import("./token.ts")).tokenDelete),
    list: leaf("Lists the tokens", async () => (await import("./token.ts")).tokenList),
    read: leaf("Prints a token", async () => (await import("./token.ts")).tokenRead),
    update: leaf("Changes a token", async () => (await import("./token.ts")).tokenUpdate),
  },
};

const aclMethod: Group = {
  kind: "group",
  synopsis: "Manages auth methods",
  usage: "acl auth-method <subcommand> [options]",
  help: "An auth method recognises people and programs by something other than a token, and lets them log in.",
  commands: {
    create: leaf("Creates an auth method", async () => (await import("./method.ts")).methodCreate),
    delete: leaf("Removes an auth method", async () => (await import("./method.ts")).methodDelete),
    list: leaf("Lists the auth methods", async () => (await import("./method.ts")).methodList),
    read: leaf("Prints an auth method", async () => (await import("./method.ts")).methodRead),
    update: leaf("Changes an auth method", async () => (await import("./method.ts")).methodUpdate),
  },
};

const aclRule: Group = {
  kind: "group",
  synopsis: "Manages binding rules",
  usage: "acl binding-rule <subcommand> [options]",
  help: "A binding rule says what a login by an auth method grants.",
  commands: {
    create: leaf("Creates a binding rule", async () => (await import("./method.ts")).ruleCreate),
    delete: leaf("Removes a binding rule", async () => (await import("./method.ts")).ruleDelete),
    list: leaf("Lists the binding rules", async () => (await import("./method.ts")).ruleList),
    read: leaf("Prints a binding rule", async () => (await import("./method.ts")).ruleRead),
    update: leaf("Changes a binding rule", async () => (await import("./method.ts")).ruleUpdate),
  },
};

/** `acl`, with the commands of Consul 1.8.7. */
export const acl: Group = {
  kind: "group",
  synopsis: "Manages access control",
  usage: "acl <subcommand> [options] [args]",
  help: `Manages who may do what: tokens, policies and roles. For instance, make the first token, then one for a web server:

    $ kvorum acl bootstrap
    $ kvorum acl policy create -name web -rules 'service "web" { policy = "write" }'
    $ kvorum acl token create -policy-name web`,
  commands: {
    "auth-method": aclMethod,
    "binding-rule": aclRule,
    bootstrap: leaf("Creates the first token", async () => (await import("./others.ts")).bootstrap),
    policy: aclPolicy,
    role: aclRole,
    "set-agent-token": leaf("Sets a token of an agent", async () => (await import("./others.ts")).setAgentToken),
    token: aclToken,
    "translate-rules": leaf("Turns rules of the old kind into those of today", async () => (await import("./others.ts")).translateRules),
  },
};
