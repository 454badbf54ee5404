using Google.Protobuf;

namespace Kv.Gateway.Audit;

/// <summary>One operation that a request has made in the store.</summary>
/// <param name="Action"><c>put</c>, <c>delete-range</c>, <c>lease-grant</c> or <c>lease-revoke</c>.</param>
/// <param name="Key">Empty for an operation on a lease.</param>
/// <param name="RangeEnd">Empty for a single key.</param>
/// <param name="Lease">0 for none.</param>
/// <param name="Error">Null if the operation was applied. After a timeout it may have been applied too.</param>
internal readonly record struct AuditChange(string Action, ByteString Key, ByteString RangeEnd, long Lease, string? Error = null);

/// <summary>Collects the user and the changes of one request for its audit line. Thread-safe.</summary>
/// <remarks>
/// The scope follows the request through its awaits. <see cref="ProposalRecorder"/> adds the changes, so a protocol does not have to report them.
/// </remarks>
/// <param name="from">Address of the client.</param>
/// <param name="findUser">Returns the user unless the protocol calls <see cref="LoggedIn"/>; empty if there is none.</param>
internal sealed class AuditScope(string from, Func<string> findUser)
{
    /// <summary>Limit of the changes in one line. Further changes are only counted.</summary>
    public const int MaxChanges = 10_000;

    private static readonly AsyncLocal<AuditScope?> _current = new();

    private readonly Lock _gate = new();
    private readonly List<AuditChange> _changes = [];
    private string? _user;
    private volatile bool _isClosed;

    /// <summary>The scope of the running request; null in background work and while the audit log is off.</summary>
    public static AuditScope? Current => _current.Value is { _isClosed: false } scope ? scope : null;

    /// <summary>Address of the client.</summary>
    public string From => from;

    /// <summary>Name of the user; empty if there is none.</summary>
    public string User => _user ?? findUser();

    /// <summary>The name in a refused login: empty if it must not be logged, and null if no login was refused.</summary>
    public string? RefusedName { get; private set; }

    /// <summary>The service that the request names in its body; null if there is none.</summary>
    public string? Service { get; set; }

    /// <summary>The keys, nodes, instances and checks that the request names in its body. They are recorded if it is refused.</summary>
    public IReadOnlyList<(string Kind, string Name)> Targets { get; set; } = [];

    /// <summary>Whether the request has only renewed a lease, which is not recorded.</summary>
    public bool IsRenewal { get; set; }

    /// <summary>Whether the protocol has tried to authenticate the client, and has found a user or a wrong password.</summary>
    public bool IsIdentified => _user is not null || RefusedName is not null;

    /// <summary>The revision of the last change of keys; 0 if there was none.</summary>
    public long Revision { get; private set; }

    /// <summary>Number of changes beyond <see cref="MaxChanges"/>.</summary>
    public int Omitted { get; private set; }

    /// <summary>The changes in the order in which they were made. Read them after <see cref="Close"/>.</summary>
    public IReadOnlyList<AuditChange> Changes => _changes;

    /// <summary>Makes this the scope of the calling async method and of the methods that it calls.</summary>
    public AuditScope Enter() => _current.Value = this;

    /// <summary>Ends the scope. Background work that the request has started is no longer attributed to it.</summary>
    public void Close()
    {
        lock (_gate)
        {
            _isClosed = true;
        }
    }

    /// <summary>Notes the user that the protocol has authenticated.</summary>
    public void LoggedIn(string user) => (_user, RefusedName) = (user, null);

    /// <summary>Notes a wrong name or password.</summary>
    public void LoginRefused(string name) => (_user, RefusedName) = (null, name);

    /// <summary>Adds the changes of one proposal.</summary>
    /// <param name="changes">Its operations.</param>
    /// <param name="revision">The revision that it created; 0 for none.</param>
    public void Add(IEnumerable<AuditChange> changes, long revision)
    {
        lock (_gate)
        {
            if (_isClosed)
            {
                return;
            }

            Revision = Math.Max(Revision, revision);
            foreach (var change in changes)
            {
                if (_changes.Count < MaxChanges)
                {
                    _changes.Add(change);
                }
                else
                {
                    Omitted++;
                }
            }
        }
    }
}
