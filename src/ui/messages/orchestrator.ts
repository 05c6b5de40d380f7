import type { LocalizedMessage } from "./text.ts";

export const ORCHESTRATOR_MESSAGES = {
  networks: { en: "Networks", ru: "Сети", zh: "网络" },
  secrets: { en: "Secrets", ru: "Секреты", zh: "密钥" },
  configs: { en: "Configs", ru: "Конфигурации", zh: "配置" },
  filterTasks: {
    en: "Filter by name, node, state or error",
    ru: "Фильтр: имя, узел, состояние или ошибка",
    zh: "按名称、节点、状态或错误筛选",
  },
  running: { en: "Running", ru: "Работает", zh: "运行中" },
  onNode: { en: "on {node}", ru: "на {node}", zh: "位于 {node}" },
  moreTasks: {
    en: { one: "{n} more task", other: "{n} more tasks" },
    ru: { one: "Ещё {n} задача", few: "Ещё {n} задачи", other: "Ещё {n} задач" },
    zh: "另外 {n} 个任务",
  },
  endedTasks: { en: "Ended tasks", ru: "Завершённые задачи", zh: "已结束的任务" },
  replicas: { en: "Replicas", ru: "Реплики", zh: "副本数" },
  image: { en: "Image", ru: "Образ", zh: "镜像" },
  rollBack: { en: "Roll back", ru: "Откатить", zh: "回滚" },
  remove: { en: "Remove", ru: "Удалить", zh: "移除" },
  logs: { en: "Logs", ru: "Журналы", zh: "日志" },
  noOutput: { en: "No output yet.", ru: "Вывода пока нет.", zh: "暂无输出。" },
  driver: { en: "Driver", ru: "Драйвер", zh: "驱动" },
  subnet: { en: "Subnet", ru: "Подсеть", zh: "子网" },
  stack: { en: "Stack", ru: "Стек", zh: "堆栈" },
  createdAt: { en: "Created", ru: "Создан", zh: "创建时间" },

  takesTasks: {
    en: "This node accepts tasks.",
    ru: "Узел принимает задачи.",
    zh: "此节点可接收任务。",
  },
  takesNoNewTasks: {
    en: "This node keeps its current tasks but accepts no new ones.",
    ru: "Узел сохраняет свои задачи, но не принимает новые.",
    zh: "此节点保留现有任务，不接收新任务。",
  },
  takesNoTasks: {
    en: "This node is drained: its tasks run elsewhere.",
    ru: "Узел освобождён: его задачи работают на других узлах.",
    zh: "此节点已排空，任务在其他节点运行。",
  },
  activate: { en: "Activate", ru: "Включить", zh: "启用" },
  pauseNode: { en: "Pause", ru: "Приостановить", zh: "暂停" },
  drain: { en: "Drain", ru: "Освободить", zh: "排空" },

  deployCreated: { en: "was deployed", ru: "развёрнут", zh: "已部署" },
  deployChanged: { en: "was changed", ru: "изменён", zh: "已更改" },
  deployRemoved: { en: "was removed", ru: "удалён", zh: "已移除" },
  deployUpdating: { en: "Update in progress", ru: "Идёт обновление", zh: "正在更新" },
  deployPaused: { en: "Update paused", ru: "Обновление приостановлено", zh: "更新已暂停" },
  deployCompleted: { en: "Update completed", ru: "Обновление завершено", zh: "更新完成" },
  deployRollback: { en: "Rolling back", ru: "Идёт откат", zh: "正在回滚" },
  deployRollbackPaused: { en: "Rollback paused", ru: "Откат приостановлен", zh: "回滚已暂停" },
  deployRolledBack: { en: "Rolled back", ru: "Откат завершён", zh: "回滚完成" },
} as const satisfies Record<string, LocalizedMessage>;
