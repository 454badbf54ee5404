using Kv.Actors.ZooKeeperTree.Wire;

namespace Kv.Actors.ZooKeeperTree;

/// <summary>A write request, or an operation of a multi, and its result once it was executed.</summary>
internal sealed class WriteOperation
{
    /// <summary>Create modes, as on the wire.</summary>
    public const int ContainerMode = 4, TtlMode = 5, SequentialTtlMode = 6;

    private WriteOperation(OpCode type, string path) => (Type, Path) = (type, path);

    public OpCode Type { get; private set; }

    /// <summary>The path in the request; after a sequential creation, the path of the new node.</summary>
    public string Path { get; set; }

    public ReadOnlyMemory<byte>? Data { get; private set; }

    public IReadOnlyList<AclEntry> Acl { get; private set; } = [];

    /// <summary>The expected version, or -1 for any.</summary>
    public int Version { get; private set; }

    public int Mode { get; private set; }

    public bool IsSequential => Mode is 2 or 3 or SequentialTtlMode;

    /// <summary>The TTL in milliseconds; -1 for none.</summary>
    public long Ttl { get; private set; } = -1;

    /// <summary>The node after a successful creation or change.</summary>
    public TreeNode? Result { get; set; }

    /// <summary>Whether a request changes the tree, and so goes through the log.</summary>
    public static bool IsWrite(OpCode type) => type is OpCode.Delete or OpCode.SetData or OpCode.SetAcl or OpCode.Multi || IsCreate(type);

    public static bool IsCreate(OpCode type) => type is OpCode.Create or OpCode.Create2 or OpCode.CreateContainer or OpCode.CreateTtl;

    /// <summary>Reads the operations of a write request.</summary>
    /// <exception cref="InvalidDataException">The body is malformed.</exception>
    public static IReadOnlyList<WriteOperation> ReadAll(OpCode type, ref JuteReader body)
    {
        if (type != OpCode.Multi)
        {
            return [Read(type, ref body)];
        }

        var operations = new List<WriteOperation>();
        while (true)
        {
            var (inner, isEnd, _) = ((OpCode)body.ReadInt(), body.ReadBool(), body.ReadInt());
            if (isEnd)
            {
                return operations;
            }

            var operation = inner == OpCode.SetAcl ? throw new InvalidDataException("a multi cannot set an ACL") : Read(inner, ref body);
            if (IsCreate(inner) && operation.Mode == ContainerMode)
            {
                (operation.Type, operation.Ttl) = (OpCode.CreateContainer, -1);        // in a multi, ZooKeeper goes by the mode and not by the opcode
            }
            else if (inner is OpCode.CreateContainer or OpCode.CreateTtl && operation.Mode is not (TtlMode or SequentialTtlMode))
            {
                (operation.Type, operation.Ttl) = (OpCode.Create, -1);
            }

            operations.Add(operation);
        }
    }

    private static WriteOperation Read(OpCode type, ref JuteReader body)
    {
        // ZooKeeper takes a null path for an invalid one only where it validates the path first.
        var path = type is OpCode.SetData or OpCode.SetAcl or OpCode.Check ? body.ReadNullableString() ?? "" : body.ReadString();
        var operation = new WriteOperation(type, path);
        switch (type)
        {
            case var _ when IsCreate(type):
                (operation.Data, operation.Acl, operation.Mode) = (body.ReadBuffer(), AclEntry.ReadRequested(ref body), body.ReadInt());
                operation.Ttl = type == OpCode.CreateTtl ? body.ReadLong() : -1;
                break;
            case OpCode.SetData:
                (operation.Data, operation.Version) = (body.ReadBuffer(), body.ReadInt());
                break;
            case OpCode.SetAcl:
                (operation.Acl, operation.Version) = (AclEntry.ReadRequested(ref body), body.ReadInt());
                break;
            case OpCode.Delete or OpCode.Check:
                operation.Version = body.ReadInt();
                break;
            default:
                throw new InvalidDataException($"opcode {(int)type} is not a write");
        }

        return operation;
    }
}
