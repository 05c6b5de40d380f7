import type { LocalizedMessage } from "./text.ts";

/** Messages for logs, the terminal, and editing what is deployed. */
export const WORK_MESSAGES = {
  moduleNotLoaded: {
    en: "This part of the page failed to load. Reload the page.",
    ru: "Не удалось загрузить эту часть страницы. Обновите страницу.",
    zh: "页面的这一部分加载失败。请重新加载页面。",
  },

  everyTask: { en: "All tasks", ru: "Все задачи", zh: "所有任务" },
  selectedTask: { en: "Task", ru: "Задача", zh: "任务" },
  selectedContainer: { en: "Container", ru: "Контейнер", zh: "容器" },
  mainContainer: { en: "Main container", ru: "Основной контейнер", zh: "主容器" },
  taskHasFailed: { en: "failed", ru: "сбой", zh: "已失败" },
  taskHasEnded: { en: "ended", ru: "завершена", zh: "已结束" },
  previousRun: {
    en: "Before the last restart",
    ru: "До последнего перезапуска",
    zh: "上次重启之前",
  },
  searchLog: { en: "Search the log", ru: "Поиск в журнале", zh: "搜索日志" },
  stderrOnly: { en: "Only stderr", ru: "Только stderr", zh: "仅 stderr" },
  downloadLog: { en: "Download", ru: "Скачать", zh: "下载" },
  olderLines: { en: "Show older lines", ru: "Показать более ранние строки", zh: "显示更早的行" },
  downloadForOlder: {
    en: "Download the log to see older lines.",
    ru: "Чтобы увидеть более ранние строки, скачайте журнал.",
    zh: "如需查看更早的行，请下载日志。",
  },
  logMatches: {
    en: "Matching lines: {matches} of the last {lines}",
    ru: "Найдено строк: {matches} из последних {lines}",
    zh: "最近 {lines} 行中有 {matches} 行匹配",
  },
  logNodeMissing: {
    en: "Node {node} is down or does not respond, so the logs of its tasks are missing.",
    ru: "Узел {node} недоступен или не отвечает, поэтому журналов его задач здесь нет.",
    zh: "节点 {node} 已宕机或无响应，因此缺少其任务的日志。",
  },
  logIncomplete: {
    en: "The log of {name} is incomplete: {reason}",
    ru: "Журнал {name} неполон: {reason}",
    zh: "{name} 的日志不完整：{reason}",
  },
  logTruncated: {
    en: "Older lines are omitted. Use kvorum service logs to get all of them.",
    ru: "Более ранние строки пропущены. Полный журнал выводит kvorum service logs.",
    zh: "已省略更早的行。请使用 kvorum service logs 获取全部日志。",
  },
  logsRemoved: {
    en: "That task and its log have been removed. These are the logs of the remaining tasks.",
    ru: "Эта задача и её журнал удалены. Показаны журналы остальных задач.",
    zh: "该任务及其日志已被移除。以下是其余任务的日志。",
  },
  showingFailedTask: {
    en: "That task has not started yet. This is the log of the last task that failed.",
    ru: "Эта задача ещё не запущена. Показан журнал последней задачи, завершившейся сбоем.",
    zh: "该任务尚未启动。以下是最近一次失败任务的日志。",
  },

  summaryTab: { en: "Summary", ru: "Сводка", zh: "摘要" },

  terminal: { en: "Terminal", ru: "Терминал", zh: "终端" },
  terminalConnect: { en: "Connect", ru: "Подключиться", zh: "连接" },
  terminalDisconnect: { en: "Disconnect", ru: "Отключиться", zh: "断开连接" },
  terminalProgram: { en: "Command to run", ru: "Запускаемая команда", zh: "要运行的命令" },
  terminalProgramHint: { en: "bash or sh", ru: "bash или sh", zh: "bash 或 sh" },
  terminalConnecting: { en: "Connecting…", ru: "Подключение…", zh: "正在连接…" },
  terminalConnected: {
    en: "Connected to {name} on {node}. Shift+Tab leaves the terminal.",
    ru: "Подключено к {name} на узле {node}. Shift+Tab выводит фокус из терминала.",
    zh: "已连接到 {node} 上的 {name}。按 Shift+Tab 可移出终端。",
  },
  terminalExited: {
    en: "The command exited with code {code}.",
    ru: "Команда завершилась с кодом {code}.",
    zh: "命令已退出，退出码为 {code}。",
  },
  terminalLost: {
    en: "The connection to the task was lost.",
    ru: "Соединение с задачей потеряно.",
    zh: "与任务的连接已断开。",
  },
  terminalNeedsWrite: {
    en: "A terminal needs a token with write access.",
    ru: "Для терминала нужен токен с правом записи.",
    zh: "终端需要具有写权限的令牌。",
  },
  terminalNoTask: {
    en: "A terminal needs a running task, and this service has none.",
    ru: "Для терминала нужна работающая задача, а у этого сервиса таких нет.",
    zh: "终端需要正在运行的任务，但此服务没有。",
  },

  configurationTab: { en: "Configuration", ru: "Конфигурация", zh: "配置" },
  specVariables: { en: "Variables", ru: "Переменные", zh: "变量" },
  specPorts: { en: "Published ports", ru: "Опубликованные порты", zh: "发布的端口" },
  specMounts: { en: "Mounts", ru: "Монтирование", zh: "挂载" },
  specSecrets: { en: "Secrets", ru: "Секреты", zh: "机密" },
  specConfigs: { en: "Configs", ru: "Файлы конфигурации", zh: "配置文件" },
  specConstraints: { en: "Placement constraints", ru: "Ограничения размещения", zh: "放置约束" },
  specDependencies: { en: "Depends on", ru: "Зависит от", zh: "依赖于" },
  specLabels: { en: "Labels", ru: "Метки", zh: "标签" },
  secretsHidden: {
    en: "Values that look like passwords are hidden. An edit keeps them unless you replace them.",
    ru: "Значения, похожие на пароли, скрыты. При правке они сохраняются, если их не заменить.",
    zh: "疑似密码的值已隐藏。除非你替换它们，否则编辑时会保留原值。",
  },
  editKubernetesObject: {
    en: "Kubernetes objects define these settings. Open an object to edit it.",
    ru: "Эти настройки заданы объектами Kubernetes. Откройте объект, чтобы изменить его.",
    zh: "这些设置由 Kubernetes 对象定义。打开对象即可编辑。",
  },
  editMode: { en: "Editing mode", ru: "Режим правки", zh: "编辑方式" },
  editForm: { en: "Image and variables", ru: "Образ и переменные", zh: "镜像和变量" },
  editYaml: { en: "All settings as YAML", ru: "Все настройки в YAML", zh: "全部设置（YAML）" },
  variableName: { en: "Variable name", ru: "Имя переменной", zh: "变量名" },
  valueOfVariable: { en: "Value of {name}", ru: "Значение {name}", zh: "{name} 的值" },
  addVariable: { en: "Add a variable", ru: "Добавить переменную", zh: "添加变量" },
  removeVariable: {
    en: "Remove the variable {name}",
    ru: "Удалить переменную {name}",
    zh: "移除变量 {name}",
  },
  composeUpUndoes: {
    en: "The next compose up of project {name} undoes changes made here. Make them in its Compose file as well.",
    ru: "Следующий compose up проекта {name} отменит сделанные здесь изменения. Внесите их и в файл Compose.",
    zh: "下次对项目 {name} 执行 compose up 时将撤销此处的更改。请同时修改其 Compose 文件。",
  },
  specServicesDiffer: {
    en: "The document must contain exactly these services, each with a TaskTemplate: {names}",
    ru: "В документе должны быть ровно эти сервисы, каждый с TaskTemplate: {names}",
    zh: "文档必须恰好包含以下服务，且每个服务都要有 TaskTemplate：{names}",
  },
  specChangedMeanwhile: {
    en: "Someone else made this change after you began editing. Your edit cannot be deployed, because it would overwrite it.",
    ru: "После начала вашей правки кто-то внёс это изменение. Правку нельзя развернуть, потому что она его перезапишет.",
    zh: "你开始编辑后，其他人做了以下更改。你的编辑会覆盖该更改，因此无法部署。",
  },
  specOutdated: {
    en: "A service has changed since you began editing, so nothing was deployed. Start again from the current settings.",
    ru: "После начала правки сервис изменился, поэтому ничего не развёрнуто. Начните заново с текущих настроек.",
    zh: "开始编辑后服务已发生变化，因此未部署任何内容。请从当前设置重新开始。",
  },
  editCurrent: {
    en: "Start again from the current settings",
    ru: "Начать заново с текущих настроек",
    zh: "从当前设置重新开始",
  },
  specPlan: { en: "Plan", ru: "План", zh: "计划" },
  specUnchanged: {
    en: "Your edit changes nothing.",
    ru: "Правка ничего не меняет.",
    zh: "你的编辑没有任何改动。",
  },
  specDeployed: { en: "The change is deployed.", ru: "Изменение развёрнуто.", zh: "更改已部署。" },
  planReplacesTasks: {
    en: "Its tasks will be replaced.",
    ru: "Его задачи будут заменены.",
    zh: "其任务将被替换。",
  },

  restartService: { en: "Restart", ru: "Перезапустить", zh: "重启" },
  startService: { en: "Start", ru: "Запустить", zh: "启动" },
  scaleService: { en: "Scale", ru: "Масштабировать", zh: "扩缩" },
  restartTitle: { en: "Restart {name}?", ru: "Перезапустить {name}?", zh: "要重启 {name} 吗？" },
  restartEffect: {
    en: "Its tasks are replaced according to its update settings. Files outside volumes are lost.",
    ru: "Задачи будут заменены согласно настройкам обновления. Файлы вне томов будут потеряны.",
    zh: "其任务将按更新设置被替换。卷之外的文件将会丢失。",
  },
  rollBackTitle: { en: "Roll back {name}?", ru: "Откатить {name}?", zh: "要回滚 {name} 吗？" },
  rollBackEffect: {
    en: "Its tasks are replaced with ones that have the previous settings.",
    ru: "Задачи будут заменены задачами с предыдущими настройками.",
    zh: "其任务将被替换为使用上一版设置的任务。",
  },
  removeServiceTitle: {
    en: "Remove the service {name}?",
    ru: "Удалить сервис {name}?",
    zh: "要移除服务 {name} 吗？",
  },
  removeServiceEffect: {
    en: "This deletes its settings, versions, tasks and logs. Named volumes are kept.",
    ru: "Будут удалены его настройки, версии, задачи и журналы. Именованные тома сохранятся.",
    zh: "这将删除其设置、版本、任务和日志。命名卷会保留。",
  },
  kubectlApplyUndoes: {
    en: "The next kubectl apply or Helm upgrade may undo changes made here.",
    ru: "Следующий kubectl apply или обновление Helm может отменить сделанные здесь изменения.",
    zh: "下次执行 kubectl apply 或 Helm 升级时可能会撤销此处的更改。",
  },
} as const satisfies Record<string, LocalizedMessage>;
