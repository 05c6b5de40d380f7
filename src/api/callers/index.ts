export {
  authorizeCaller,
  type CallerAuthorizationPolicy,
  isAdministrator,
  type PrivilegeLevel,
} from "./authorize.ts";
