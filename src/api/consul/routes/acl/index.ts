import type { Route } from "../../route.ts";
import { explainRoute } from "./explain.ts";
import { legacyAclRoutes } from "./legacy.ts";
import { authMethodRoutes } from "./methods.ts";
import { planRoute } from "./plan.ts";
import { policyRoutes, roleRoutes } from "./policies.ts";
import { templateRoutes } from "./templates.ts";
import { tokenRoutes } from "./tokens.ts";

export const aclRoutes: readonly Route[] = [
  ...tokenRoutes,
  ...policyRoutes,
  ...roleRoutes,
  ...authMethodRoutes,
  ...templateRoutes,
  ...legacyAclRoutes,
  explainRoute,
  planRoute,
];
