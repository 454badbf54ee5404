namespace Kv.Architecture.Tests;

/// <summary>The folders of Kv.Actors that several rules name. A folder does not include its subfolders.</summary>
internal static class ActorFolders
{
    /// <summary>The folders that connect the core to its environment, or start parts that run beside it.</summary>
    public static readonly string[] Shells =
    [
        "Consensus/Remoting", "Node", "Node/Bootstrap", "Node/Requests", "Node/Settings", "Tenants",
        "Applications/AkkaCluster", "Applications/Extensions", "Applications/Persistence", "Backup/Continuous", "Backup/Scheduled",
        "Maintenance/AutoCompaction", "Maintenance/Integrity", "Maintenance/Lineages", "Maintenance/Monitoring", "Maintenance/Repair", "Maintenance/Takeover",
        "Maintenance/Leadership", "Maintenance/Replicas",
    ];

    /// <summary>Folders that group others by subject, and are no part of their namespaces.</summary>
    private static readonly string[] _groups = ["Applications", "Backup", "Common", "Consensus", "Maintenance", "Node", "Store"];

    /// <summary>Folders whose namespace is older than their name. Most of these namespaces have released types.</summary>
    private static readonly Dictionary<string, string> _namespaces = new()
    {
        ["Consensus"] = "Replication",
        ["Store"] = "Replication",
        ["Store/Checkpoints"] = "Snapshots",
        ["Backup/Scheduled"] = "Backup",
        ["Backup/Scheduled/Files"] = "Backups",
        ["Backup/Continuous"] = "ContinuousBackup",
        ["Backup/Continuous/Timelines"] = "ContinuousBackups",
        ["Backup/Encryption"] = "ContinuousBackups",
        ["Applications/AkkaCluster/Clustering"] = "Clustering",
        ["Applications/Persistence"] = "EventStore",
        ["Applications/Persistence/Events"] = "Events",
    };

    /// <summary>Returns the part of a folder's namespace that follows the project's name.</summary>
    public static string NamespaceOf(string folder)
    {
        var parts = folder.Split('/');
        var isInGroup = parts.Length > 1 && _groups.Contains(parts[0]);
        return _namespaces.GetValueOrDefault(folder) ?? string.Join('.', isInGroup ? parts[1..] : parts);
    }
}
