using Kv.Actors.Backups;
using Kv.Actors.Messaging;
using Kv.Actors.Node;
using Kv.Actors.Requests;

namespace Kv.Actors.Backup;

/// <summary>Writes scheduled backups if the settings name a backup directory.</summary>
internal sealed class BackupFeature(RunningCore node) : NodeFeature
{
    private volatile BackupStatus? _status;

    /// <summary>The result of the last poll of the directory; null without a directory, and before the first poll.</summary>
    public BackupStatus? Status => _status;

    /// <inheritdoc/>
    public override void Start()
    {
        var (setup, member, shared) = (node.Setup, node.Setup.Member, node.Setup.Shared);
        if (setup.Settings.Backup is { Directory.Length: > 0 } backup)
        {
            var owner = BackupOwner.Of(setup.Settings, member.Status.Cluster);
            var writer = new BackupWriter(setup.Host.Disk, backup, owner, shared.Clock, BackupFile.LogOf(setup.Identity.Log))
            {
                KeyFile = setup.Settings.ContinuousBackup.KeyFile,
                Values = member.Checkpoints.Segments.Values,
            };
            node.TopLevel.Start(ActorProps.Of(() => new BackupActor(backup, writer, member, shared, status => _status = status)), "backup");
        }
    }
}
