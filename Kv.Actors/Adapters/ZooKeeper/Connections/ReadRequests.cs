using System.Text;
using Kv.Actors.Adapters.ZooKeeper.Authentication;
using Kv.Actors.ZooKeeperTree;
using Kv.Actors.ZooKeeperTree.Wire;

namespace Kv.Actors.Adapters.ZooKeeper.Connections;

/// <summary>A request that reads one node.</summary>
/// <param name="Type">Its opcode.</param>
/// <param name="Path">The node.</param>
/// <param name="SetsWatch">Whether it asks for a one-time watch.</param>
internal readonly record struct NodeRead(OpCode Type, string Path, bool SetsWatch)
{
    /// <summary>Returns the nodes that a request reads; none if it is another kind of request.</summary>
    /// <exception cref="InvalidDataException">The body is malformed.</exception>
    public static NodeRead[] ReadAll(OpCode type, ref JuteReader body) => type switch
    {
        OpCode.Exists or OpCode.GetData or OpCode.GetChildren or OpCode.GetChildren2 or OpCode.GetAcl or OpCode.GetAllChildrenNumber => [Read(type, ref body)],
        OpCode.MultiRead => ReadMulti(ref body),
        _ => [],
    };

    private static NodeRead Read(OpCode type, ref JuteReader body) =>
        new(type, body.ReadString(), type is not (OpCode.GetAcl or OpCode.GetAllChildrenNumber) && body.ReadBool());

    /// <summary>Reads the operations of a multiRead. As in ZooKeeper, they set no watches.</summary>
    private static NodeRead[] ReadMulti(ref JuteReader body)
    {
        var reads = new List<NodeRead>();
        while (((OpCode)body.ReadInt(), body.ReadBool(), body.ReadInt()) is (var type, false, _))
        {
            reads.Add(type is OpCode.GetData or OpCode.GetChildren
                ? Read(type, ref body) with { SetsWatch = false }
                : throw new InvalidDataException($"opcode {type} in a multiRead"));
        }

        return [.. reads];
    }
}

/// <summary>Writes the reply bodies of reads from one state of the tree.</summary>
internal readonly record struct ReadRequests(TreeView Tree, Identities Caller, TreeAccess Access, JuteWriter Output)
{
    /// <summary>Limit of a reply's size, which only a list of millions of children or ephemeral nodes reaches.</summary>
    public const int MaxReplyBytes = 64 << 20;

    /// <summary>Limit of <see cref="EstimateBytes"/> for a multiRead. A small request could otherwise ask for gigabytes.</summary>
    public const int MaxMultiReadBytes = 8 << 20;

    private const int ChildBytes = 16;

    /// <summary>Enough for the header and the stat of one result.</summary>
    private const int ResultBytes = 96;

    /// <summary>Estimates the size of the ACLs, data and children's names that reads go through, without decoding them.</summary>
    public long EstimateBytes(ReadOnlySpan<NodeRead> reads)
    {
        var bytes = 0L;
        foreach (var read in reads)
        {
            if (bytes <= MaxMultiReadBytes && Access.Allows(read.Path) && Tree.Find(read.Path) is { } node)
            {
                bytes += node.Acl.Encoded.Length + read.Type switch
                {
                    OpCode.GetData => node.DataLength,
                    OpCode.GetChildren or OpCode.GetChildren2 => (long)node.Children * ChildBytes,
                    _ => 0,
                };
            }
        }

        return bytes;
    }

    /// <summary>Returns about the size of a reply, or any number above <see cref="MaxReplyBytes"/> if it is too large. O(children).</summary>
    public long MeasureBytes(ReadOnlySpan<NodeRead> reads)
    {
        var bytes = 0L;
        foreach (var read in reads)
        {
            bytes += ResultBytes;
            if (bytes <= MaxReplyBytes && Find(read, out var node) == ZooError.None)
            {
                bytes += read.Type switch
                {
                    OpCode.GetData => node!.DataLength,
                    OpCode.GetChildren or OpCode.GetChildren2 => Tree.ChildNames(read.Path).Sum(static name => (long)sizeof(int) + name.Length),
                    OpCode.GetAcl => node!.Acl.Encoded.Length,
                    _ => 0,
                };
            }
        }

        return bytes;
    }

    /// <summary>Finds the node of a read, and checks the caller's permission.</summary>
    public ZooError Find(in NodeRead read, out TreeNode? node)
    {
        if (!Access.Allows(read.Path))
        {
            node = null;
            return ZooError.NoAuth;
        }

        node = Tree.Find(read.Path);
        if (node is null)
        {
            return read.Type == OpCode.Exists && read.Path.Contains('\0', StringComparison.Ordinal) ? ZooError.BadArguments : ZooError.NoNode;
        }

        var needed = read.Type == OpCode.GetAcl ? Permissions.Read | Permissions.Admin : Permissions.Read;
        return node.Acl.Allows(Caller, needed) ? ZooError.None : ZooError.NoAuth;
    }

    /// <summary>Writes the body of a reply. After an error, the caller discards what was written.</summary>
    public ZooError Write(in NodeRead read)
    {
        var error = Find(read, out var node);
        if (error != ZooError.None)
        {
            return error;
        }

        switch (read.Type)
        {
            case OpCode.GetData:
                Tree.WriteData(Output, read.Path, node!);
                break;
            case OpCode.GetChildren or OpCode.GetChildren2:
                WriteChildren(read.Path);
                break;
            case OpCode.GetAcl:
                WriteAcl(node!.Acl);
                break;
            case OpCode.GetAllChildrenNumber:
                Output.WriteInt((int)CountDescendants(read.Path));
                break;
        }

        if (read.Type is not (OpCode.GetChildren or OpCode.GetAllChildrenNumber))
        {
            node!.WriteStat(Output);
        }

        return Output.Length > MaxReplyBytes ? ZooError.Marshalling : ZooError.None;
    }

    /// <summary>Writes the results of a multiRead, whose operations fail separately.</summary>
    public ZooError WriteMulti(ReadOnlySpan<NodeRead> reads)
    {
        foreach (var read in reads)
        {
            var start = Output.Length;
            Output.WriteMultiHeader(read.Type, ZooError.None);
            switch (Write(read))
            {
                case ZooError.Marshalling:
                    return ZooError.Marshalling;
                case var error and not ZooError.None:
                    Output.Truncate(start);
                    Output.WriteMultiError(error);
                    break;
            }
        }

        Output.WriteMultiEnd();
        return ZooError.None;
    }

    /// <summary>Writes the paths of a session's ephemeral nodes that begin with a text.</summary>
    public ZooError WriteEphemerals(long session, IReadOnlyList<byte[]> keys, string? prefix)
    {
        var start = prefix?.Trim() is null or "" or NodePath.Root ? "" : prefix;
        var paths = Tree.Ephemerals(session, keys).Where(path => path.StartsWith(start, StringComparison.Ordinal)).Where(Access.Allows);
        WriteList(paths, static (output, path) => output.WriteString(path));
        return Output.Length > MaxReplyBytes ? ZooError.Marshalling : ZooError.None;
    }

    public void WriteIdentities() => WriteList(Caller.All, static (output, identity) =>
    {
        output.WriteString(identity.Scheme);
        output.WriteString(identity.User);
    });

    /// <summary>Leaves out closed subtrees, whose names are often those of their tenants.</summary>
    private void WriteChildren(string path)
    {
        var names = Tree.ChildNames(path);
        if (Access.ClosedBelow(path) is { Count: > 0 } closed)
        {
            names = names.Where(name => !closed.Contains($"{path.TrimEnd('/')}/{Encoding.UTF8.GetString(name.Span)}"));
        }

        WriteList(names, static (output, name) => output.WriteBuffer(name.Span));
    }

    private long CountDescendants(string path)
    {
        var count = Tree.CountDescendants(path);
        foreach (var closed in Access.ClosedBelow(path))
        {
            count -= Tree.Find(closed) is null ? 0 : 1 + Tree.CountDescendants(closed);
        }

        return count;
    }

    /// <summary>Hides the hashes of passwords from a caller who may not change the list.</summary>
    private void WriteAcl(Acl acl) => AclEntry.WriteList(Output, acl.Allows(Caller, Permissions.Admin)
        ? acl.Entries()
        : acl.Entries().ConvertAll(static entry => entry.WithoutHash()));

    /// <summary>Writes a list, but stops once the reply is too large.</summary>
    private void WriteList<T>(IEnumerable<T> items, Action<JuteWriter, T> write)
    {
        var (start, count) = (Output.Length, 0);
        Output.WriteInt(0);
        foreach (var item in items)
        {
            write(Output, item);
            count++;
            if (Output.Length > MaxReplyBytes)
            {
                break;
            }
        }

        Output.Overwrite(start, count);
    }
}
