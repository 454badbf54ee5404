using System.Collections;
using Google.Protobuf;
using Google.Protobuf.Reflection;
using Kv.Chaos.Pressure.Store;
using Kv.Testing;

namespace Kv.Chaos.Pressure.Shapes;

/// <summary>Draws the fields of any protobuf message from its descriptor.</summary>
/// <remarks>Types decide what a field gets. Names only select the keys, values, leases and revisions that exist, so that requests find something.</remarks>
internal sealed class MessageTemplate(Random random, StorePlan store)
{
    private const int MaxDepth = 6;

    /// <param name="room">The bytes that the message may take.</param>
    public Source<IMessage> Draw(MessageDescriptor type, int room, int depth = 0)
    {
        List<Part> parts = [];
        var oneofs = type.Oneofs.Select(DrawCase).ToList();
        foreach (var field in type.Fields.InFieldNumberOrder())
        {
            var isSet = field.ContainingOneof is null ? IsSet(field, depth) : oneofs.Contains(field);
            if (isSet)
            {
                parts.Add(DrawPart(field, room, depth));
            }
        }

        return new Source<IMessage>($"{{{string.Join(", ", parts.Select(static part => part.Description))}}}", call =>
        {
            var message = type.Parser.ParseFrom([]);
            parts.ForEach(part => part.Set(message, call));
            return message;
        });
    }

    private static Source<object> Box<T>(Source<T> source, Func<T, object> convert) => new(source.Description, call => convert(source.Next(call)));

    /// <summary>Returns the key under which a message's value is stored. A proclamation names it in its leader.</summary>
    private static ByteString KeyOf(IMessage message)
    {
        var owner = message.Descriptor.FindFieldByName("leader")?.Accessor.GetValue(message) as IMessage ?? message;
        return owner.Descriptor.FindFieldByName("key")?.Accessor.GetValue(owner) as ByteString ?? ByteString.Empty;
    }

    /// <summary>Prefers the cases that create something.</summary>
    private FieldDescriptor DrawCase(OneofDescriptor oneof)
    {
        var creating = oneof.Fields.Where(static field => field.Name is "request_put" or "create_request").ToList();
        return random.OneOf([.. oneof.Fields, .. creating, .. creating, .. creating]);
    }

    /// <summary>Numbers mostly narrow a request, so they are rarer than the other fields. The end of a range is drawn with its key.</summary>
    private bool IsSet(FieldDescriptor field, int depth) => field switch
    {
        { Name: "key" or "name" or "ID" or "TTL" or "success" } => depth < MaxDepth || field.FieldType != FieldType.Message,
        { Name: "range_end" } => false,
        { FieldType: FieldType.Message } => depth < MaxDepth && random.Chance(0.2),
        { FieldType: FieldType.Int64 or FieldType.UInt64 } => random.Chance(0.15),
        { FieldType: FieldType.Bool } => random.Chance(0.3),
        _ => random.Chance(0.5),
    };

    private Part DrawPart(FieldDescriptor field, int room, int depth)
    {
        if (field.Name == "key" && field.ContainingType.FindFieldByName("range_end") is { } end && random.Chance(0.8))
        {
            return DrawRange(field, end);
        }

        if (field is { Name: "value", FieldType: FieldType.Bytes })
        {
            var bytes = Sources.ValueBytes(random, room);
            return new Part($"value: {bytes} bytes", (message, call) =>
                field.Accessor.SetValue(message, UnsafeByteOperations.UnsafeWrap(TestValues.Create(KeyOf(message).Span, bytes, call.Write))));
        }

        if (!field.IsRepeated)
        {
            var single = DrawValue(field, room, depth);
            return new Part($"{field.Name}: {single}", (message, call) => field.Accessor.SetValue(message, single.Next(call)));
        }

        var count = Math.Clamp(room / 200, 1, random.OneOf(1, 1, 16, 90, 128));
        var item = DrawValue(field, room / count, depth);
        return new Part($"{field.Name}: {count} × {item}", (message, call) =>
        {
            var list = (IList)field.Accessor.GetValue(message);
            while (list.Count < count)
            {
                list.Add(item.Next(call));
            }
        });
    }

    private Part DrawRange(FieldDescriptor key, FieldDescriptor end)
    {
        var prefix = Sources.Prefix(random, store);
        return new Part($"range: {prefix}", (message, call) =>
        {
            var first = prefix.Next(call);
            key.Accessor.SetValue(message, first.ToBytes());
            end.Accessor.SetValue(message, Keys.EndOf(first).ToBytes());
        });
    }

    private Source<object> DrawValue(FieldDescriptor field, int room, int depth) => field.FieldType switch
    {
        FieldType.Message => Box(Draw(field.MessageType, room, depth + 1), static message => message),
        FieldType.Bool => Sources.Constant<object>(true),
        FieldType.Enum => Sources.Constant(Enum.ToObject(field.EnumType.ClrType, random.OneOf([.. field.EnumType.Values]).Number)),
        FieldType.Bytes => Box(field.Name == "key" ? Sources.Key(random, store, room) : Sources.Name(random, room), static text => text.ToBytes()),
        FieldType.String => Box(Sources.Name(random, room), static text => text),
        FieldType.Int64 => Box(DrawNumber(field.Name), static number => number),
        FieldType.UInt64 => Box(DrawNumber(field.Name), static number => (ulong)number),
        _ => throw new NotSupportedException($"{field.FullName} has the type {field.FieldType}"),
    };

    private Source<long> DrawNumber(string name)
    {
        var unique = new Source<long>("a new number", static call => 1_000_000 + call.NextNumber());
        var lease = new Source<long>("a stored lease", call => 1 + (call.NextNumber() % store.Leases));
        if (name is "lease" or "ID")
        {
            return name == "lease" ? lease : random.OneOf(lease, unique);
        }

        if (name.Contains("revision", StringComparison.Ordinal))
        {
            var middle = new Source<long>("the middle revision", static call => call.Revision / 2);
            return random.OneOf(Sources.Constant(1L), middle, new Source<long>("the last revision but one", static call => call.Revision - 1));
        }

        return random.OneOf(Sources.Constant(1L), Sources.Constant(1L), Sources.Constant(1000L), unique);
    }

    /// <summary>Sets one field, or the two ends of a range.</summary>
    private sealed record Part(string Description, Action<IMessage, Call> Set);
}
