import { type CommandGroup, leaf } from "../../tree.ts";

const aclPolicy: CommandGroup = {
  kind: "group",
  synopsis: "Manages policies",
  usage: "acl policy <subcommand> [options]",
  help: "A policy is a named set of rules that can be attached to tokens and roles.",
  commands: {
    create: leaf("Creates a policy", async () => (await import("./policy.ts")).policyCreate),
    delete: leaf("Removes a policy", async () => (await import("./policy.ts")).policyDelete),
    list: leaf("Lists the policies", async () => (await import("./policy.ts")).policyList),
    read: leaf("Prints a policy", async () => (await import("./policy.ts")).policyRead),
    update: leaf("Changes a policy", async () => (await import("./policy.ts")).policyUpdate),
  },
};

const aclRole: CommandGroup = {
  kind: "group",
  synopsis: "Manages roles",
  usage: "acl role <subcommand> [options]",
  help: "A role is a named set of policies and identities that can be attached to tokens.",
  commands: {
    create: leaf("Creates a role", async () => (await import("./role.ts")).roleCreate),
    delete: leaf("Removes a role", async () => (await import("./role.ts")).roleDelete),
    list: leaf("Lists the roles", async () => (await import("./role.ts")).roleList),
    read: leaf("Prints a role", async () => (await import("./role.ts")).roleRead),
    update: leaf("Changes a role", async () => (await import("./role.ts")).roleUpdate),
  },
};

const aclToken: CommandGroup = {
  kind: "group",
  synopsis: "Manages tokens",
  usage: "acl token <subcommand> [options]",
  help: "A token identifies the caller. Requests carry its SecretID, and management commands refer to it by its AccessorID.",
  commands: {
    clone: leaf("Copies a token", async () => (await import("./token.ts")).tokenClone),
    create: leaf("Creates a token", async () => (await import("./token.ts")).tokenCreate),
    delete: leaf("Removes a token", async () => (await import("./token.ts")).tokenDelete),
    list: leaf("Lists the tokens", async () => (await import("./token.ts")).tokenList),
    read: leaf("Prints a token", async () => (await import("./token.ts")).tokenRead),
    update: leaf("Changes a token", async () => (await import("./token.ts")).tokenUpdate),
  },
};

const aclMethod: CommandGroup = {
  kind: "group",
  synopsis: "Manages auth methods",
  usage: "acl auth-method <subcommand> [options]",
  help: "An auth method lets users and applications exchange an external credential for an ACL token.",
  commands: {
    create: leaf("Creates an auth method", async () => (await import("./method.ts")).methodCreate),
    delete: leaf("Removes an auth method", async () => (await import("./method.ts")).methodDelete),
    list: leaf("Lists the auth methods", async () => (await import("./method.ts")).methodList),
    read: leaf("Prints an auth method", async () => (await import("./method.ts")).methodRead),
    update: leaf("Changes an auth method", async () => (await import("./method.ts")).methodUpdate),
  },
};

const aclRule: CommandGroup = {
  kind: "group",
  synopsis: "Manages binding rules",
  usage: "acl binding-rule <subcommand> [options]",
  help: "A binding rule defines the permissions granted by logging in with an auth method.",
  commands: {
    create: leaf("Creates a binding rule", async () => (await import("./method.ts")).ruleCreate),
    delete: leaf("Removes a binding rule", async () => (await import("./method.ts")).ruleDelete),
    list: leaf("Lists the binding rules", async () => (await import("./method.ts")).ruleList),
    read: leaf("Prints a binding rule", async () => (await import("./method.ts")).ruleRead),
    update: leaf("Changes a binding rule", async () => (await import("./method.ts")).ruleUpdate),
  },
};

/** The `acl` command group, matching Consul 1.8.7. */
export const acl: CommandGroup = {
  kind: "group",
  synopsis: "Manages access control",
  usage: "acl <subcommand> [options] [args]",
  help: 'Manages ACL tokens, policies and roles. For example, to create the initial token and then a token for a web server:\n\n    $ kvorum acl bootstrap\n    $ kvorum acl policy create -name web -rules \'service "web" { policy = "write" }\'\n    $ kvorum acl token create -policy-name web',
  commands: {
    "auth-method": aclMethod,
    "binding-rule": aclRule,
    bootstrap: leaf(
      "Creates the initial management token",
      async () => (await import("./misc-commands.ts")).bootstrap,
    ),
    policy: aclPolicy,
    role: aclRole,
    "set-agent-token": leaf(
      "Sets one of an agent's ACL tokens",
      async () => (await import("./misc-commands.ts")).setAgentToken,
    ),
    token: aclToken,
    "translate-rules": leaf(
      "Translates legacy rules to the current syntax",
      async () => (await import("./misc-commands.ts")).translateRules,
    ),
  },
};
