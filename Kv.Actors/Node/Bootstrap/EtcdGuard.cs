using Kv.Actors.Peers;

namespace Kv.Actors.Bootstrap;

/// <summary>Refuses the start of a member without data if an etcd answers its questions, and no running cluster does. Thread-safe.</summary>
/// <remarks>That etcd may have the data. Beside a running cluster it has only taken an address from outdated flags.</remarks>
internal sealed class EtcdGuard
{
    private volatile string? _url;
    private volatile bool _hasRunningCluster;

    /// <summary>Whether the answers so far refuse the start.</summary>
    public bool Refuses => _url is not null && !_hasRunningCluster;

    /// <summary>Records that an etcd answers at a peer URL.</summary>
    public void NoteEtcd(string url) => _url = url;

    /// <summary>Records another member's answer.</summary>
    public void Note(PeerMessage.MemberListResponse answer)
    {
        if (MemberLists.IsRunning(answer))
        {
            _hasRunningCluster = true;
        }
    }

    /// <exception cref="InvalidDataException">The start is refused; the message names the etcd and the takeover.</exception>
    public void ThrowIfRefused()
    {
        if (Refuses)
        {
            throw new InvalidDataException(StartMessages.BesideEtcd(_url!));
        }
    }
}
