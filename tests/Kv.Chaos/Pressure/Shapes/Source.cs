using Kv.Chaos.Pressure.Store;

namespace Kv.Chaos.Pressure.Shapes;

/// <summary>Makes a part of each request of a shape.</summary>
/// <param name="Description">Names the part in a plan.</param>
internal sealed record Source<T>(string Description, Func<Call, T> Next)
{
    public override string ToString() => Description;
}

/// <summary>Draws the parts that all protocols have.</summary>
internal static class Sources
{
    public static Source<T> Constant<T>(T value) => new($"{value}", _ => value);

    /// <summary>Draws a size that leaves room for the other parts of a request.</summary>
    public static int Size(Random random, int room, params int[] sizes) => Math.Max(sizes[0], Math.Min(random.OneOf(sizes), room / 10 * 9));

    public static int ValueBytes(Random random, int room) => Size(random, room, 16, 16, 16, 1000, 20_000, 400_000, 1_400_000);

    public static Source<string> Key(Random random, StorePlan store, int room)
    {
        var length = Size(random, room, 28, 28, 28, 200, 4000, 100_000);
        var stored = new Source<string>("a stored key", call => store.KeyAt(call.NextNumber()));
        var large = new Source<string>("a large value's key", static call => Keys.Large(call.NextNumber()));
        var created = new Source<string>($"a new key of {length} bytes", call => Keys.New(call.NextNumber(), length));
        return random.OneOf(stored, large, created);
    }

    public static Source<string> Prefix(Random random, StorePlan store)
    {
        var all = new Source<string>("all keys", static _ => Keys.Prefix);
        var some = new Source<string>("1000 keys", call => store.KeyAt(call.NextNumber())[..(Keys.Prefix.Length + 6)]);
        return random.OneOf(all, all, all, some, new Source<string>("the large values", static _ => Keys.LargePrefix));
    }

    /// <summary>Draws the name of something other than a key, such as a lock, a role or a service.</summary>
    public static Source<string> Name(Random random, int room)
    {
        var length = Size(random, room, 12, 12, 60, 4000, 100_000);
        var created = new Source<string>($"a new name of {length} bytes", call => $"n{call.NextNumber()}".PadRight(length, 'x'));
        return random.OneOf(created, created, Constant("same"));
    }
}
