import type { LocalizedMessage } from "./text.ts";

export const ACL_MESSAGES = {
  tokens: { en: "Tokens", ru: "Токены", zh: "令牌" },
  policies: { en: "Policies", ru: "Политики", zh: "策略" },
  roles: { en: "Roles", ru: "Роли", zh: "角色" },
  accessIsOff: {
    en: "Access control is disabled. Anyone who can reach this agent can read and change everything. To enable it, add this to the configuration:",
    ru: "Контроль доступа выключен: любой, кому доступен этот агент, может всё читать и менять. Чтобы включить его, добавьте в конфигурацию:",
    zh: "访问控制未启用：任何能访问此代理的人都可以读取和更改所有内容。要启用，请在配置中加入：",
  },
  createNew: { en: "Create", ru: "Создание", zh: "新建" },
  description: { en: "Description", ru: "Описание", zh: "描述" },
  rules: { en: "Rules", ru: "Правила", zh: "规则" },
  literalNames: {
    en: "Names are literal: accept *, a leading / and an exact rule for a folder",
    ru: "Имена буквальные: разрешить *, начальный / и точное правило для папки",
    zh: "名称按字面匹配：允许 *、开头的 / 以及针对文件夹的精确规则",
  },
  legacyTokenNotSaved: {
    en: "Saving would delete this legacy token's own rules. To replace them with policies, run kvorum acl token update -upgrade-legacy.",
    ru: "Сохранение удалило бы собственные правила этого устаревшего токена. Чтобы заменить их политиками, выполните kvorum acl token update -upgrade-legacy.",
    zh: "保存会删除此旧版令牌自带的规则。要用策略替换它们，请运行 kvorum acl token update -upgrade-legacy。",
  },
  show: { en: "Show", ru: "Показать", zh: "显示" },
  hide: { en: "Hide", ru: "Скрыть", zh: "隐藏" },
  useHere: { en: "Use in this tab", ru: "Использовать в этой вкладке", zh: "在此标签页使用" },
  token: { en: "Token", ru: "Токен", zh: "令牌" },
  notLoggedIn: {
    en: "You are not logged in, so some or all data may be hidden.",
    ru: "Вы не вошли, поэтому видите только часть данных или ничего.",
    zh: "您尚未登录，可能只能看到部分内容或看不到内容。",
  },
  logIn: { en: "Log in", ru: "Войти", zh: "登录" },
  logOut: { en: "Log out", ru: "Выйти", zh: "退出" },
  tokenIsKept: {
    en: "The token is kept until this tab is closed.",
    ru: "Токен хранится, пока открыта эта вкладка.",
    zh: "令牌仅保留到此标签页关闭。",
  },
  tokenUnknown: {
    en: "The agent does not recognize this token.",
    ru: "Агент не знает такого токена.",
    zh: "代理不认识该令牌。",
  },
  noTokenNeeded: {
    en: "Access control is disabled, so no token is needed.",
    ru: "Контроль доступа выключен, токен не нужен.",
    zh: "访问控制未启用，无需令牌。",
  },
  loggedIn: { en: "You are logged in.", ru: "Вход выполнен.", zh: "你已登录。" },
  logInToKvorum: { en: "Log in to Kvorum", ru: "Вход в Kvorum", zh: "登录 Kvorum" },
  continueWithoutToken: {
    en: "Continue anonymously",
    ru: "Продолжить анонимно",
    zh: "以匿名身份继续",
  },
  identifier: { en: "ID", ru: "ID", zh: "ID" },
} as const satisfies Record<string, LocalizedMessage>;
