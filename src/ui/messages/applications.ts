import type { LocalizedMessage } from "./text.ts";

/** Messages for the list and the pages of applications. */
export const APPLICATION_MESSAGES = {
  "application-compose": { en: "Compose project", ru: "Проект Compose", zh: "Compose 项目" },
  "application-stack": { en: "Stack", ru: "Стек", zh: "堆栈" },
  "application-helm": {
    en: "Helm release in {namespace}",
    ru: "Релиз Helm в {namespace}",
    zh: "{namespace} 中的 Helm 发布",
  },
  "application-namespace": { en: "Namespace", ru: "Пространство имён", zh: "命名空间" },
  noApplications: {
    en: "Compose projects, stacks, Helm releases and namespaces appear here. Press Deploy, or run:",
    ru: "Здесь появятся проекты Compose, стеки, релизы Helm и пространства имён. Разверните файл здесь или выполните:",
    zh: "此处显示 Compose 项目、堆栈、Helm 发布和命名空间。请点击“部署”，或运行：",
  },
  applicationEmpty: { en: "No services", ru: "Нет сервисов", zh: "没有服务" },
  applicationObjects: { en: "Objects", ru: "Объекты", zh: "对象" },
  namesAndOthers: {
    en: "{names} and {n} more",
    ru: "{names} и ещё {n}",
    zh: "{names} 及另外 {n} 个",
  },
  tooManyServices: {
    en: "There are too many services to show together. Open one from the summary.",
    ru: "Сервисов слишком много, чтобы показать их вместе. Откройте один из них в сводке.",
    zh: "服务过多，无法一起显示。请从概要中打开一个服务。",
  },
  deployNewFile: {
    en: "Deploy a new Compose file",
    ru: "Развернуть новый файл Compose",
    zh: "部署新的 Compose 文件",
  },
  browseAsYaml: {
    en: "Browse the objects as YAML",
    ru: "Посмотреть объекты в YAML",
    zh: "以 YAML 浏览对象",
  },
  openApplication: { en: "Open the application", ru: "Открыть приложение", zh: "打开应用" },
  confirmAction: { en: "{action} {name}?", ru: "{action} {name}?", zh: "{action} {name}？" },
  stopApplication: { en: "Stop", ru: "Остановить", zh: "停止" },
  startApplicationEffect: {
    en: "These services start, and the jobs among them run again:",
    ru: "Эти сервисы запустятся, а задания среди них выполнятся снова:",
    zh: "以下服务将启动，其中的作业将再次运行：",
  },
  restartApplicationEffect: {
    en: "A rolling update replaces the tasks of each of these services:",
    ru: "Задачи каждого из этих сервисов будут поочерёдно заменены:",
    zh: "将通过滚动更新替换以下各服务的任务：",
  },
  stopApplicationEffect: {
    en: "These services stop until you start them. Their settings and volumes remain.",
    ru: "Эти сервисы остановятся до следующего запуска. Их настройки и тома сохранятся.",
    zh: "以下服务将停止，直到再次启动。其设置和卷将保留。",
  },
  removalDeletes: {
    en: "This deletes the following objects, and cannot be undone.",
    ru: "Следующие объекты будут удалены. Отменить это нельзя.",
    zh: "将删除以下对象，且无法撤销。",
  },
  alsoDeleteVolumes: {
    en: "Also delete these volumes and their data: {names}",
    ru: "Удалить также эти тома с данными: {names}",
    zh: "同时删除以下卷及其数据：{names}",
  },
  helmHooksSkipped: {
    en: "The chart's delete hooks do not run. To run them, use: helm uninstall -n {namespace} {name}",
    ru: "Хуки удаления чарта не запускаются. Чтобы запустить их, выполните: helm uninstall -n {namespace} {name}",
    zh: "不会运行 chart 的删除钩子。如需运行，请使用：helm uninstall -n {namespace} {name}",
  },
  confirmDataLoss: {
    en: "Stored data can be lost. Type {name} to confirm.",
    ru: "Данные могут быть потеряны. Для подтверждения введите {name}.",
    zh: "存储的数据可能丢失。请输入 {name} 以确认。",
  },
  applicationChanged: {
    en: "Nothing was deleted, because the application has changed. Review the list again.",
    ru: "Ничего не удалено, потому что приложение изменилось. Проверьте список ещё раз.",
    zh: "应用已发生变化，因此未删除任何内容。请重新检查列表。",
  },
  someObjectsRemain: {
    en: "Removed, except for objects that are still in use",
    ru: "Удалено всё, кроме используемых объектов",
    zh: "已移除，仍在使用的对象除外",
  },
} as const satisfies Record<string, LocalizedMessage>;
