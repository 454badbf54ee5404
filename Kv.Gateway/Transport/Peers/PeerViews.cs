using System.Text.Json;
using Kv.Actors.Auth;
using Kv.Actors.Membership;
using Kv.Actors.Replication;
using Kv.Persistence.Io;

namespace Kv.Gateway.Peers;

/// <summary>The facts by which the peer port admits callers at one moment.</summary>
/// <param name="IsProtected">Whether the cluster has authentication or client certificates.</param>
/// <param name="Auth">The users; null while this member's state is known to be outdated.</param>
internal sealed record PeerView(bool IsProtected, MemberSet Members, AuthState? Auth);

/// <summary>Takes the <see cref="PeerView"/> from the member's state, or from <see cref="SavedPeers"/> while that state is older. Thread-safe.</summary>
internal sealed class PeerViews
{
    private readonly IDisk _disk;
    private readonly string _dataDir;
    private readonly bool _isProtectedBySettings;
    private readonly Lock _saving = new();
    private volatile Saved? _saved;
    private MemberSet? _lastChecked;

    /// <param name="isProtectedBySettings">Whether the settings have a root password or require client certificates.</param>
    public PeerViews(IDisk disk, string dataDir, bool isProtectedBySettings)
    {
        (_disk, _dataDir, _isProtectedBySettings) = (disk, dataDir, isProtectedBySettings);
        try
        {
            _saved = SavedPeers.Read(disk, dataDir) is { } file ? new Saved(file, file.ToMembers()) : null;
        }
        catch (Exception damaged) when (damaged is JsonException or DamagedFileException)
        {
            IsSuspected = true;
        }
    }

    /// <summary>
    /// Whether there is a sign of protection that this member's state may not show yet: another member has said so, or the file is damaged. It counts
    /// until the member is published.
    /// </summary>
    public bool IsSuspected { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }

    /// <summary>Returns the view of a member; null stands for one whose node has not started.</summary>
    public PeerView Of(MemberState? member)
    {
        if (NewerThanStateOf(member) is { } saved)
        {
            return new PeerView(IsProtected: true, saved.Members, Auth: null);
        }

        if (member is null)
        {
            return new PeerView(_isProtectedBySettings, MemberSet.Empty, AuthState.Empty);
        }

        var root = member.PublishedState.Current;

        // Until its state lists it, a member knows those that it has bootstrapped with or was told about when it joined.
        var members = root.Members.Find(member.Status.Self) is null
            ? member.Identity.Members.Aggregate(MemberSet.Empty, static (set, known) => set.With(known))
            : root.Members;
        return new PeerView(_isProtectedBySettings || root.Auth.IsEnabled, members, root.Auth);
    }

    /// <summary>Brings the file up to date. It blocks on the disk only if something has changed.</summary>
    /// <exception cref="IOException">The file cannot be written; the next call tries again.</exception>
    public void Save(MemberState member)
    {
        using var locked = _saving.EnterScope();
        var root = member.PublishedState.Current;
        if (NewerThanStateOf(member) is not null || root.Members.Find(member.Status.Self) is null)
        {
            return;
        }

        if (!_isProtectedBySettings && !root.Auth.IsEnabled)
        {
            Delete(member);
        }
        else if (root.Members != _lastChecked || _saved?.File.BelongsTo(member.Status) != true)
        {
            var file = SavedPeers.Of(member.Status, root);
            if (_saved is not { } saved || file.DiffersFrom(saved.File))
            {
                file.Write(_disk, _dataDir);
                _saved = new Saved(file, root.Members);
            }

            _lastChecked = root.Members;
        }
    }

    private void Delete(MemberState member)
    {
        if (_saved is not null || (IsSuspected && member.IsPublished))
        {
            DataLayout.DeleteDurably(_disk, _dataDir, DataLayout.Peers);
            (_saved, IsSuspected) = (null, IsSuspected && !member.IsPublished);
        }
    }

    private Saved? NewerThanStateOf(MemberState? member)
    {
        var saved = _saved;
        if (saved is null || member is null)
        {
            return saved;
        }

        return !member.IsPublished && saved.File.BelongsTo(member.Status) && member.PublishedState.Current.AppliedIndex < saved.File.Index ? saved : null;
    }

    private sealed record Saved(SavedPeers File, MemberSet Members);
}
