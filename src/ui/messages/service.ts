import type { LocalizedMessage } from "./text.ts";

/** Messages for the page of a service. */
export const SERVICE_MESSAGES = {
  composeOwner: {
    en: "Compose project {name}",
    ru: "Проект Compose {name}",
    zh: "Compose 项目 {name}",
  },
  failedRequests: { en: "Failed requests", ru: "Неудачные запросы", zh: "失败的请求" },
  failedOfRequests: {
    en: "{failed} of {total} in 5 minutes",
    ru: "{failed} из {total} за 5 минут",
    zh: "5 分钟内 {total} 个中有 {failed} 个",
  },
  noRequestsCounted: {
    en: "No requests counted in 5 minutes",
    ru: "За 5 минут запросов не учтено",
    zh: "5 分钟内未统计到请求",
  },
  stackOwner: { en: "Stack {name}", ru: "Стек {name}", zh: "堆栈 {name}" },
  useKubectl: {
    en: "This service is managed by {owner}. Use kubectl to scale, update, roll back or remove it.",
    ru: "Этим сервисом управляет {owner}. Масштабируйте, обновляйте, откатывайте и удаляйте его через kubectl.",
    zh: "此服务由 {owner} 管理。请使用 kubectl 进行扩缩、更新、回滚或移除。",
  },
  redeployOverwrites: {
    en: "The next deployment of {name} overwrites changes made here.",
    ru: "Следующее развёртывание {name} перезапишет сделанные здесь изменения.",
    zh: "下次部署 {name} 时将覆盖此处的更改。",
  },
  mayNotSeeTasks: {
    en: "You do not have permission to view tasks, so only the catalog is shown.",
    ru: "У вас нет прав на просмотр задач, поэтому показан только каталог.",
    zh: "你无权查看任务，因此仅显示目录中的内容。",
  },
  mode: { en: "Mode", ru: "Режим", zh: "模式" },
  modeReplicated: { en: "Replicated", ru: "Реплики", zh: "多副本" },
  modeGlobal: { en: "One task per node", ru: "По задаче на узел", zh: "每个节点一个任务" },
  modeJob: { en: "Job", ru: "Задание", zh: "作业" },
  modeGlobalJob: { en: "Job on every node", ru: "Задание на каждом узле", zh: "每个节点上的作业" },
  command: { en: "Command", ru: "Команда", zh: "命令" },
  reservedPerTask: { en: "Reserved per task", ru: "Резерв на задачу", zh: "每个任务的预留" },
  limitPerTask: { en: "Limit per task", ru: "Лимит на задачу", zh: "每个任务的上限" },
  lastUpdate: { en: "Last rollout", ru: "Последнее обновление", zh: "最近一次发布" },
  replicasRunning: {
    en: "{running} of {n} running",
    ru: "работает {running} из {n}",
    zh: "{running} / {n} 运行中",
  },
  jobProgress: {
    en: "{running} running, {completed} completed",
    ru: "работает: {running}, завершено: {completed}",
    zh: "{running} 个运行中，{completed} 个已完成",
  },
  promote: { en: "Promote", ru: "Подтвердить", zh: "推广" },
  autoscaling: { en: "Autoscaling", ru: "Автомасштабирование", zh: "自动扩缩" },
  replicaRange: {
    en: "{min} to {max} replicas",
    ru: "Реплик: от {min} до {max}",
    zh: "{min} 至 {max} 个副本",
  },
  reason: { en: "Details", ru: "Подробности", zh: "详情" },
  instanceHealth: { en: "Instances", ru: "Экземпляры", zh: "实例" },

  tooManyTasksForLogs: {
    en: "There are too many tasks to merge their logs. Open the logs of one task instead.",
    ru: "Задач слишком много, чтобы объединить их журналы. Откройте журнал одной задачи.",
    zh: "任务过多，无法合并日志。请打开单个任务的日志。",
  },

  routes: { en: "Routes", ru: "Маршруты", zh: "路由" },
  routeHttp: { en: "HTTP route", ru: "Маршрут HTTP", zh: "HTTP 路由" },
  routePort: { en: "Port on every node", ru: "Порт на каждом узле", zh: "所有节点上的端口" },
  routeHostPort: {
    en: "Port on the task's node",
    ru: "Порт на узле задачи",
    zh: "任务所在节点的端口",
  },
  routeDns: { en: "Cluster DNS name", ru: "Имя DNS в кластере", zh: "集群 DNS 名称" },
  targetPort: { en: "Target port", ru: "Целевой порт", zh: "目标端口" },
  volumes: { en: "Volumes", ru: "Тома", zh: "卷" },
  source: { en: "Source", ru: "Источник", zh: "来源" },
  mountPath: { en: "Mount path", ru: "Путь монтирования", zh: "挂载路径" },
  readOnly: { en: "read-only", ru: "только чтение", zh: "只读" },
  versions: { en: "Versions", ru: "Версии", zh: "版本" },
  version: { en: "Version", ru: "Версия", zh: "版本" },
  changedFields: { en: "Changed fields", ru: "Изменённые поля", zh: "变更的字段" },
  replacedAt: { en: "Replaced", ru: "Заменена", zh: "替换时间" },
  currentVersion: { en: "Current", ru: "Текущая", zh: "当前版本" },
  neverHealthy: { en: "Incomplete rollout", ru: "Не развёрнута полностью", zh: "发布未完成" },
  rollBackTo: { en: "Roll back to {version}", ru: "Откатить к {version}", zh: "回滚到 {version}" },
} as const satisfies Record<string, LocalizedMessage>;
