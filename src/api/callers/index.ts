export {
  authorizeCaller,
  type CallerPolicy,
  isAdministrator,
  type Privilege,
} from "./authorize.ts";
