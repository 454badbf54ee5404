namespace Kv.Gateway.Commands.ImportZooKeeper.Files;

/// <summary>Applies the transactions of ZooKeeper's log to a tree, and checks that none is missing.</summary>
/// <remarks><code>
///  header            long session, int xid, long zxid, long time, int type
///  create, create2   path, data, ACL, bool ephemeral, int the parent's creations
///  createContainer   path, data, ACL, int the parent's creations
///  createTTL         the same, long milliseconds
///  delete            path; also for a container or TTL node that has expired
///  setData           path, data, int version; also for reconfig
///  setACL            path, ACL, int aversion
///  closeSession      since 3.6, the list of its ephemeral nodes
///  multi             list of: int type, bytes with one of these bodies
/// </code>Since 3.6 a digest of the tree may follow: an int and a long.</remarks>
/// <param name="tree">The state of the snapshot.</param>
/// <param name="snapshotZxid">The zxid in the snapshot's name; null without a snapshot.</param>
internal sealed class LogReplay(SavedTree tree, long? snapshotZxid)
{
    private const int HeaderBytes = 32, DigestBytes = 12;

    /// <summary>The checksum of each transaction applied. A follower can log a transaction twice when it reconnects.</summary>
    private readonly Dictionary<long, uint> _applied = [];

    private enum TransactionType
    {
        CloseSession = -11,
        CreateSession = -10,
        Error = -1,
        Create = 1,
        Delete = 2,
        SetData = 5,
        SetAcl = 7,
        Check = 13,
        Multi = 14,
        Create2 = 15,
        Reconfig = 16,
        CreateContainer = 19,
        DeleteContainer = 20,
        CreateTtl = 21,
    }

    /// <summary>The zxid of the last transaction applied, or that of the snapshot.</summary>
    public long LastZxid { get; private set; } = snapshotZxid ?? 0;

    /// <summary>The number of transactions applied.</summary>
    public int Count => _applied.Count;

    /// <summary>Applies a transaction, unless it precedes the snapshot or has been applied.</summary>
    /// <exception cref="InvalidDataException">It is malformed, or does not continue the history.</exception>
    public void Apply(byte[] transaction, uint checksum)
    {
        var input = new JuteInput(transaction);
        var session = input.ReadLong();
        input.ReadInt();                                       // the xid
        var zxid = input.ReadLong();
        var time = input.ReadLong();
        var isInSnapshot = zxid <= snapshotZxid;
        var isRepeated = _applied.TryGetValue(zxid, out var earlier) && earlier == checksum;
        if (isInSnapshot || isRepeated)
        {
            return;
        }

        CheckContinuesHistory(zxid);
        LastZxid = zxid;
        _applied[zxid] = checksum;
        var header = new Header(session, zxid, time);
        var type = (TransactionType)input.ReadInt();
        if (type == TransactionType.Multi)
        {
            ApplyMulti(header, input);
        }
        else if (type == TransactionType.CloseSession)
        {
            CloseSession(header, transaction.AsSpan(HeaderBytes), input);
        }
        else
        {
            Apply(header, type, input);
        }
    }

    private void CheckContinuesHistory(long zxid)
    {
        // The upper half of a zxid is the leader's epoch, and the lower half restarts at 1 with each leader.
        var isNext = zxid == LastZxid + 1;
        var beginsEpoch = zxid > LastZxid && (int)zxid == 1;
        if (isNext || beginsEpoch)
        {
            return;
        }

        if (zxid <= LastZxid)
        {
            throw new InvalidDataException($"zxid 0x{zxid:x} follows 0x{LastZxid:x}, so the files are from different histories");
        }

        if (snapshotZxid is null && Count == 0)
        {
            throw new InvalidDataException($"there is no valid snapshot, and the log only begins at zxid 0x{zxid:x}");
        }

        throw new InvalidDataException($"the transactions between zxid 0x{LastZxid:x} and 0x{zxid:x} are missing");
    }

    private void ApplyMulti(Header header, JuteInput input)
    {
        var operations = new List<(TransactionType Type, byte[] Body)>();
        for (var left = input.ReadCount(); left > 0; left--)
        {
            operations.Add(((TransactionType)input.ReadInt(), input.ReadBuffer() ?? []));
        }

        // A failed multi is logged with the operations that had succeeded before the error.
        if (!operations.Exists(static operation => operation.Type == TransactionType.Error))
        {
            operations.ForEach(operation => Apply(header, operation.Type, new JuteInput(operation.Body)));
        }
    }

    private void CloseSession(Header header, ReadOnlySpan<byte> body, JuteInput input)
    {
        // Without a list, the body is empty or a digest. A list of the same size has one path, and the digest's version is 2.
        var hasList = !body.IsEmpty && (body.Length != DigestBytes || body is [0, 0, 0, 1, 0, 0, 0, 4, ..]);

        // The listed nodes may be missing from the snapshot, and then only the list tells which parents have changed.
        for (var left = hasList ? input.ReadCount() : 0; left > 0; left--)
        {
            tree.Delete(input.ReadString(), header.Zxid);
        }

        tree.CloseSession(header.Session, header.Zxid);
    }

    private void Apply(Header header, TransactionType type, JuteInput input)
    {
        switch (type)
        {
            case TransactionType.Create or TransactionType.Create2 or TransactionType.CreateContainer or TransactionType.CreateTtl:
                Create(header, type, input);
                break;
            case TransactionType.Delete or TransactionType.DeleteContainer:
                var path = input.ReadString();
                Expect(tree.Delete(path, header.Zxid), path);
                break;
            case TransactionType.SetData or TransactionType.Reconfig:
                var written = Find(input.ReadString());
                if (written is not null)
                {
                    written.Data = input.ReadBuffer();
                    written.Version = input.ReadInt();
                    written.Mzxid = header.Zxid;
                    written.Mtime = header.Time;
                }

                break;
            case TransactionType.SetAcl:
                var guarded = Find(input.ReadString());
                if (guarded is not null)
                {
                    guarded.Acl = input.ReadAcl();
                    guarded.Aversion = input.ReadInt();
                }

                break;
            case TransactionType.CreateSession:
                tree.Sessions.Add(header.Session);
                break;
            case TransactionType.Error or TransactionType.Check:
                break;
            default:
                throw new InvalidDataException($"the transaction has the type {(int)type}, which ZooKeeper 3.4 to 3.9 do not write here");
        }
    }

    private void Create(Header header, TransactionType type, JuteInput input)
    {
        var path = input.ReadString();
        var node = new SavedNode
        {
            Data = input.ReadBuffer(),
            Acl = input.ReadAcl(),
            Czxid = header.Zxid,
            Mzxid = header.Zxid,
            Pzxid = header.Zxid,
            Ctime = header.Time,
            Mtime = header.Time,
            IsContainer = type == TransactionType.CreateContainer,
        };
        if (type is TransactionType.Create or TransactionType.Create2)
        {
            var isEphemeral = input.ReadByte() != 0;
            node.Session = isEphemeral ? header.Session : 0;
        }

        var creations = input.ReadInt();
        node.TtlMilliseconds = type == TransactionType.CreateTtl ? input.ReadLong() : 0;
        Expect(tree.Create(path, node, creations), path);
    }

    private SavedNode? Find(string path)
    {
        var node = tree.Find(path);
        Expect(node is not null, path);
        return node;
    }

    /// <summary>Only a snapshot can explain a missing node.</summary>
    private void Expect(bool wasFound, string path)
    {
        if (!wasFound && snapshotZxid is null)
        {
            throw new InvalidDataException($"there is no valid snapshot, and the log changes {path} without having created it or its parent");
        }
    }

    private readonly record struct Header(long Session, long Zxid, long Time);
}
