namespace Kv.Interop.ZooKeeper;

/// <summary>A request as its opcode and the fields of its body, which need not fit the opcode. <see cref="Wire"/> lists the types of fields.</summary>
internal sealed record Request(Opcode Opcode, params object?[] Fields)
{
    /// <summary>A field that stands for the last zxid that the session has seen, which differs between servers.</summary>
    public static readonly object LastZxid = "last zxid";

    /// <summary>The xid that clients reserve for this opcode, if any.</summary>
    public int? ReservedXid => Opcode switch
    {
        Opcode.Ping => -2,
        Opcode.Auth => -4,
        Opcode.SetWatches or Opcode.SetWatches2 => -8,
        _ => null,
    };

    public static Request Multi(params Request[] operations) => new(Opcode.Multi, [operations]);

    public static Request MultiRead(params Request[] operations) => new(Opcode.MultiRead, [operations]);

    public byte[] Frame(int xid, long lastZxid = 0) =>
        Wire.Frame([xid, (int)Opcode, .. Fields.Select(field => ReferenceEquals(field, LastZxid) ? lastZxid : field)]);

    public override string ToString() => $"{Opcode}({string.Join(", ", Fields.Select(Wire.Show))})";
}
