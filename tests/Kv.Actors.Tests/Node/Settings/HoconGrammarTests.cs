using System.Diagnostics;
using Akka.Configuration;
using Akka.Configuration.Hocon;
using Kv.Actors.Settings;
using Kv.Testing;
using Xunit;

namespace Kv.Actors.Tests.Settings;

/// <summary>Tests HOCON's values and substitutions. The environment has only the variable <c>SET</c>.</summary>
public sealed class HoconGrammarTests
{
    private static readonly string[] _tokens =
    [
        "a", "b", "a.b", "kv.name", "1", " ", " ", "\n", "\n", "\r", "=", " = ", ":", "+=", ",", ".", "{", "}", "[", "]", "*", "$", "${", "?", "\"", "\"x y\"",
        "\"\"\"", "\\", "#", "//", "${a}", "${?a}", "${a.b}", "${?b}", "${SET}", "${?UNSET}", "include", "\uFEFF", "\u2028", "\uD800", "a = ", "b = ", "a { ",
        "a.b = ",
    ];

    [Theory]
    [InlineData("a = ${SET}", "{a=from outside}")]
    [InlineData("a = ${?UNSET}", "{}")]
    [InlineData("a = 1\na = ${?UNSET}", "{a=1}")]
    [InlineData("a = 1\na = ${?SET}", "{a=from outside}")]
    [InlineData("a = \"http://\"${SET}\":1\"${?UNSET}", "{a=http://from outside:1}")]
    [InlineData("a = [x, ${?UNSET}, ${SET}]", "{a=[x,from outside]}")]
    [InlineData("SET = own\na = ${SET}", "{SET=own,a=own}")]
    [InlineData("SET = ${SET}!x", null)]
    [InlineData("SET = ${SET} too", "{SET=from outside too}")]
    [InlineData("a = \"${SET}\"", "{a=${SET}}")]
    [InlineData("a = ${b}\nb = 1\nb = 2", "{a=2,b=2}")]
    [InlineData("s { a = [1] }\ns { a = ${s.a} [2] }", "{s={a=[1,2]}}")]
    [InlineData("base { x = 1, y = 2 }\na = ${base} { y = 3, z = ${a.x} }", "{base={x=1,y=2},a={x=1,y=3,z=1}}")]
    [InlineData("base { x = 1 }\na = ${base}\na.y = 2", "{base={x=1},a={x=1,y=2}}")]
    [InlineData("a { x = 1 } a = 2\na { y = 3 } b {}", "{a={y=3},b={}}")]
    [InlineData("a = [\n  1 s,\n  { b = 2 }\n  [3],\n]", "{a=[1 s,{b=2},[3]]}")]
    [InlineData("a.\"b.c\" : /x/y+z // comment", "{a={b.c=/x/y+z}}")]
    public void Values_follow_the_rules_of_HOCON(string text, string? expected) =>
        Assert.Equal(expected, TryParse(text) is { } config ? Show(config.Root) : null);

    [Theory]
    [InlineData("\nwords = [*]", "line 2: unexpected '*' after words: write one KEY = VALUE on each line, and put a value with '*' in quotes")]
    [InlineData("urls = [http://a:2379]", "line 1: unexpected ':' after urls: write one KEY = VALUE on each line, and put a value with ':' in quotes")]
    [InlineData("a = 1\nb = ${UNSET}", "line 2: ${UNSET} is neither a key in this text nor an environment variable")]
    [InlineData("a = ${b}\nb = ${a}", "line 1: this value refers to itself")]
    [InlineData("a { b = ${a} }", "line 1: this value refers to itself")]
    [InlineData("a = ${}", "line 1: a substitution names a key")]
    [InlineData("a = x [1]", "line 1: a value joins text with a list")]
    [InlineData("a = [1,,2]", "line 1: the list of a has a comma without a value")]
    [InlineData("a += 1", "line 1: += is not supported")]
    [InlineData("a =", "line 1: a has no value")]
    [InlineData("/* comment */", "line 1: a comment begins with # or //")]
    public void A_mistake_is_refused_with_its_line(string text, string message) =>
        Assert.StartsWith(message, Assert.Throws<FormatException>(() => Parse(text)).Message, StringComparison.Ordinal);

    [Theory]
    [InlineData("k0 = xx\n", "k{1} = ${{k{0}}}${{k{0}}}\n", 90, "too large")]
    [InlineData("k0 = [x]\n", "k{1} = [${{k{0}}}, ${{k{0}}}]\n", 90, "too large")]
    [InlineData("k0 = [x]\n", "k{1} = ${{k{0}}} ${{k{0}}}\n", 90, "too large")]
    [InlineData("k0 {}\n", "k{1} {{ a = ${{k{0}}}, b = ${{k{0}}} }} \nk{1} = ${{k{0}}}\n", 90, "too large")]
    [InlineData("", "k{0} = ${{k{1}}}\n", 10_000, "nested more than")]
    [InlineData("k0 = 1\n", "k{1} = [${{k{0}}}]\n", 10_000, "nested more than")]
    [InlineData("", "a = ${{?b}}\n", 10_000, "nested more than")]
    [InlineData("a = ", "[", 100_000, "nested more than")]
    [InlineData("", "a {{", 100_000, "nested more than")]
    [InlineData("", "a.", 100_000, "more than 100 names")]
    [InlineData("a = [", "1,", 1_000_000, "too large")]
    public void A_text_that_expands_or_nests_without_end_is_refused_in_bounded_memory(string start, string repeated, int count, string message)
    {
        var text = start + string.Concat(Enumerable.Range(0, count).Select(i => string.Format(null, repeated, i, i + 1)));
        var before = GC.GetAllocatedBytesForCurrentThread();
        Assert.Contains(message, Assert.Throws<FormatException>(() => Parse(text)).Message, StringComparison.Ordinal);
        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, 500 << 20);
    }

    [Fact]
    public void Any_text_is_read_or_refused_with_its_line_in_little_memory_and_time()
    {
        var accepted = 0;
        foreach (var seed in TestSeeds.Of(brief: 20_000, full: 2_000_000))
        {
            var random = new Random(seed);
            var text = string.Concat(random.GetItems(_tokens, random.Next(1, 14)));
            var (time, before) = (Stopwatch.StartNew(), GC.GetAllocatedBytesForCurrentThread());
            var failure = Record.Exception(() => Show(Parse(text).Root));
            Assert.True(failure is null or FormatException { Message: ['l', 'i', 'n', 'e', ' ', ..] }, $"seed {seed}: {text}: {failure}");
            Assert.True(GC.GetAllocatedBytesForCurrentThread() - before < 1 << 20 && time.Elapsed < PatientTestKit.Patience, $"seed {seed}: {text}");
            accepted += failure is null ? 1 : 0;
        }

        Assert.InRange(accepted, 500, int.MaxValue);
    }

    /// <summary>Akka's parser finds fewer settings, because it does not merge a section with a substitution.</summary>
    [Theory]
    [InlineData("Akka", "Akka.Configuration.akka.conf")]
    [InlineData("Akka.Remote", "Akka.Remote.Configuration.Remote.conf")]
    [InlineData("Akka.Persistence", "Akka.Persistence.persistence.conf")]
    public void The_defaults_of_Akka_are_read_as_its_own_parser_reads_them(string assembly, string resource)
    {
        using var reader = new StreamReader(System.Reflection.Assembly.Load(assembly).GetManifestResourceStream(resource)!);
        var text = reader.ReadToEnd();
        var expected = Settings("", ConfigurationFactory.ParseString(text).Root).ToList();
        Assert.InRange(expected.Count, 50, int.MaxValue);
        Assert.Empty(expected.Except(Settings("", Parse(text).Root)));

        static IEnumerable<string> Settings(string path, HoconValue value) =>
            value.IsObject() ? value.GetObject().Items.SelectMany(item => Settings($"{path}/{item.Key}", item.Value)) : [$"{path} = {Show(value)}"];
    }

    private static Config Parse(string text) => HoconText.Parse(text, static name => name == "SET" ? "from outside" : null);

    private static Config? TryParse(string text) => Record.Exception(() => Parse(text)) is FormatException ? null : Parse(text);

    private static string Show(HoconValue value) => value switch
    {
        _ when value.IsObject() => $"{{{string.Join(',', value.GetObject().Items.Select(static item => $"{item.Key}={Show(item.Value)}"))}}}",
        _ when value.IsString() => value.GetString() ?? "null",
        _ => $"[{string.Join(',', value.GetArray().Select(Show))}]",
    };
}
