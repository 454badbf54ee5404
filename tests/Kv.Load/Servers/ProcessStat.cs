using System.Globalization;

namespace Kv.Load.Servers;

/// <summary>The file <c>stat</c> of a process or thread in <c>/proc</c>.</summary>
/// <param name="Name">The first 15 bytes of its name.</param>
/// <param name="CpuSeconds">Its user and system time, counted in hundredths.</param>
/// <param name="ChildrenCpuSeconds">The same for its child processes that have ended.</param>
internal sealed record ProcessStat(string Name, double CpuSeconds, double ChildrenCpuSeconds)
{
    private const double TicksPerSecond = 100;                  // USER_HZ, fixed for user space on Linux

    /// <summary>Reads the file in a folder such as <c>/proc/self</c>.</summary>
    public static ProcessStat Read(string folder) => Parse(File.ReadAllText(Path.Combine(folder, "stat")));

    /// <summary>Parses the file's text. The name may contain spaces and parentheses.</summary>
    public static ProcessStat Parse(string text)
    {
        var nameStart = text.IndexOf('(', StringComparison.Ordinal) + 1;
        var nameEnd = text.LastIndexOf(')');
        var fields = text[(nameEnd + 2)..].Split(' ');
        double Seconds(Range range) => fields[range].Sum(static ticks => long.Parse(ticks, CultureInfo.InvariantCulture)) / TicksPerSecond;
        return new ProcessStat(text[nameStart..nameEnd], Seconds(11..13), Seconds(13..15));
    }
}
